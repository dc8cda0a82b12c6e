"""Sample inputs for the planner's tests."""

# ruff: noqa: RUF001 - full-width characters are among the inputs

from random import Random

from redislab.choosing import ANY

# (text, unit, amount)
QUANTITIES = [
    ("64 GB", "GB", 64),
    ("64gb", "GB", 64),
    (" 1.5\u00a0TB ", "GB", 1500),
    ("512 MiB", "GB", 0.536870912),
    ("2 kB", "bytes", 2000),
    ("1.5M", "/s", 1_500_000),
    ("200k/s", "/s", 200_000),
    ("3 million requests per second", "/s", 3e6),
    ("6,000/min", "/s", 100),
    ("20k QPS", "/s", 20_000),
    ("30 s", "s", 30),
    ("500ms", "s", 0.5),
    ("5m", "s", 300),
    ("2 hours", "s", 7200),
    ("1,000", "writes", 1000),
    ("1 000 000 writes", "writes", 1e6),
    ("1e6", "writes", 1e6),
    ("0", "writes", 0),
    ("Any", "writes", ANY),
    ("$2,500.50/month", "money", 2500.5),
    (".5k €", "money", 500),
    ("1 core", "cores", 1),
    ("4 vCPU", "cores", 4),
    ("~12 gigs", "GB", 12),
    ("512Mi", "GB", 0.536870912),
    ("<10s", "s", 10),
    ("about 10k tps", "/s", 10_000),
    ("none", "writes", 0),
    ("no limit", "money", ANY),
    ("$0.50/hr", "money", 365),
    ("0,50 € per hour", "money", 365),
    ("50 cents an hour", "money", 365),
    ("USD 1.2k/year", "money", 100),
    ("US$24 daily", "money", 730),
    ("$100 per server per month", "money", 100),
    ("$100/m", "money", 100),
    ("90 dollars monthly", "money", 90),
    ("₹1,00,000", "money", 100_000),
    ("CHF 1'500", "money", 1500),
    ("1.234,50 EUR", "money", 1234.5),
    ("1.000.000", "writes", 1e6),
    ("1,5 GB", "GB", 1.5),
    ("0,500", "GB", 0.5),
    ("2 terabytes", "GB", 2000),
    ("2,628,000 requests/month", "/s", 1),
    ("3600 queries hourly", "/s", 1),
    ("1h30m", "s", 5400),
    ("1 minute and 30 seconds", "s", 90),
    ("2x", "replicas", 2),
    ("1 person", "people", 1),
    ("６４\u3000ＧＢ", "GB", 64),
    ("1。5 TB", "GB", 1500),
    ("1万 GB", "GB", 10_000),
    ("约 500 兆", "GB", 0.5),
    ("2千字节", "bytes", 2000),
    ("20万/秒", "/s", 200_000),
    ("每秒 2，000 次请求", "/s", 2000),
    ("8.64亿次每天", "/s", 10_000),
    ("5万 QPS 左右", "/s", 50_000),
    ("每秒十万次", "/s", 100_000),
    ("约二十五万", "/s", 250_000),
    ("1万5", "writes", 15_000),
    ("每秒2万5千次", "/s", 25_000),
    ("两千", "writes", 2000),
    ("半分钟", "s", 30),
    ("三个人", "people", 3),
    ("1分30秒", "s", 90),
    ("500 毫秒", "s", 0.5),
    ("2 个小时以内", "s", 7200),
    ("3千万条", "writes", 3e7),
    ("任意", "writes", ANY),
    ("没有", "people", 0),
    ("￥1.2万/年", "money", 1000),
    ("0.50 元/小时", "money", 365),
    ("100 元/台/月", "money", 100),
    ("8 核", "cores", 8),
    ("3000 台", "servers", 3000),
]
# (text, the amount in GB if the base is 10 GB)
GROWTH = [
    *((text, 20) for text in ("2x", "2 X", "x2", "2\u00d7", "2 times", "Double", "~2x", "20 GB")),
    *((text, 15) for text in ("1.5x", "+50%", "50% more", "50 % growth")),
    *((text, 20) for text in ("2 倍", "翻倍", "＋１００％", "增长 100%")),
]
# (text, unit, the cause that the message names)
INVALID_QUANTITIES = [
    ("", "GB", "Enter a value"),
    ("lots", "GB", "doesn't start with a number"),
    ("any", "s", "doesn't start with a number"),
    ("-5", "s", "negative"),
    ("1,5,0 GB", "GB", "Use a point for decimals"),
    ("1.000.00", "writes", "commas for thousands"),
    ("2x", "GB", '"x" isn\'t a unit'),
    ("50%", "GB", '"%" isn\'t a unit'),
    ("$5", "GB", "isn't an amount of money"),
    ("$5/GB", "money", "isn't a unit"),
    ("1h30", "s", '"30" needs a unit'),
    ("30 s", "GB", '"s" isn\'t a unit for this value. Try 64 GB'),
    ("64 GB", "/s", '"gb" isn\'t a unit'),
    ("5 MB/s", "/s", '"mb/s" isn\'t a unit'),
    ("5/fortnight", "/s", "isn't a unit"),
    ("5 constructor", "s", "isn't a unit"),
    ("5 seconds", "writes", "Multiply the seconds by your peak writes"),
    ("> 5 GB", "GB", "doesn't start with a number"),
    ("30 秒", "GB", '"秒" isn\'t a unit'),
    ("1万5百", "writes", '"万5百" isn\'t a unit'),
    ("七八万", "/s", '"八万" isn\'t a unit'),
    ("一个半小时", "s", '"个半小时" isn\'t a unit'),
    ("十5", "writes", "doesn't start with a number"),
    ("500w/s", "/s", '"w/s" isn\'t a unit'),
    ("1e999", "GB", "too large"),
    ("1e-30", "GB", "too small"),
]
# (a figure, the limit that it exceeds, their unit, their texts)
EXCESSES = [
    (925, 900, "s", ["925 seconds", "900 seconds"]),
    (960, 900, "s", ["16 minutes", "15 minutes"]),
    (120.1, 119.6, "s", ["120.1 seconds", "119.6 seconds"]),
    (172_800, 172_000, "s", ["172,800 seconds", "172,000 seconds"]),
    (20.004, 20, "GB", ["20.004 GB", "20 GB"]),
    (0.1252, 0.125, "GB/s", ["0.1252 GB/s", "0.125 GB/s"]),
    (1000.25, 1000, "money", ["1,000.3", "1,000"]),
    (1_000_001, 1e6, "writes", ["1,000,001 writes", "1,000,000 writes"]),
    (1, 0, "writes", ["1 write", "0 writes"]),
]


def random_needs(rules, count):
    """Return workloads that are spread over the orders of magnitude of every need."""
    rng = Random(6)

    def draw(need):
        # Most workloads have no big key and no special commands, which rule many modes out.
        if rng.random() < (0.3 if need["from"] else 0.7):
            return need["is"]
        if (need.get("zero") or not need["from"]) and rng.random() < 0.2:
            return 0
        if rng.random() < 0.2:
            return need["to"]
        low = need["from"] or 1
        amount = low * (need["to"] / low) ** rng.random()
        return round(amount, 0 if need.get("whole") else 3)

    return [{name: draw(need) for name, need in rules.needs.items()} for _ in range(count)]
