// Parse quantities as people type them: "64 GB", "1.5M", "200k/s", "1h 30m", "$0.50/hr", "2x".
// Chinese units, the multipliers 万 and 亿, and full-width characters are accepted in every language.
// This mirrors redislab/choosing/quantities.py, and a test compares the results.

import { ANY } from "./choosing-format.js";
import { joinSentences, tr, trc } from "./translate.js";

const LARGEST = 1e15;
const SMALLEST = 1e-9;
const MONTH = 730 * 3600; // a twelfth of a year, as cloud providers count it
const UNIT_NAME = "[a-z]+|[\\u4e00-\\u9fff]+";
const CURRENCY = "(?:us|ca?|au?)?\\$|[€£¥₹]|usd|eur|gbp|chf|cad|aud|jpy|cny|inr";
const QUANTITY = new RegExp(
  "^(?:[~≈≤]|<=?|about|around|roughly|approx\\.?|under|up to|at most|max|大?约|大概|最多|至多|不超过)? ?"
  + `([-+]?)(${CURRENCY})? ?([0-9.](?:[0-9.,_'’]| (?=[0-9]))*)(e[-+]?[0-9]+)? ?(.*)$`,
);
// 1,234.5, 1 234.5, 1'234.5 or 1,23,456. This is tried first, so "1,500" is 1500 and "1.500" is 1.5.
const DECIMAL_POINT = /^(?:(?:[1-9][0-9]{0,2}(?:,[0-9]{2})*(?:[,_ '’][0-9]{3})+|[0-9]+)(?:\.[0-9]*)?|\.[0-9]+)$/;
// 1,5, 1.234,5 or 1.000.000
const DECIMAL_COMMA = /^(?:[1-9][0-9]{0,2}(?:[._ '’][0-9]{3})+|[0-9]+)(?:,[0-9]+)?$/;
const PERIOD = ` ?(?:(?:/ ?|per |每|an? |(?=[a-z]+ly$))(${UNIT_NAME}))?`;
const RATE = new RegExp(
  `^(?:(?:request|req|read|write|op|operation|command)s?|queries|[qrtw]ps|[次个条]?(?:请求|读取?|写入?|操作|命令)?)${PERIOD}$`,
);
const PER_SERVER = / ?(?:(?:\/ ?|per )(?:server|machine|node|instance)\b|[/每]台)/;
const MONEY = new RegExp(`^(?:${CURRENCY}|rmb|(?:dollar|euro|pound)s?|[美欧]?元|块钱?|(¢|cents?))?${PERIOD}$`);
const DURATION_PART = new RegExp(`^(${UNIT_NAME}),? ?(?:and )?([0-9].*)$`);
const TIMES = ["x", "×", "times", "倍"];
/** @type {Record<string, string[]>} What may follow a count, besides the name of its unit. */
const COUNT_WORDS = {
  cores: ["cpu", "cpus", "vcpu", "vcpus", "核", "个", "个核", ...TIMES],
  people: ["person", "engineer", "engineers", "人", "个", "个人", "名", ...TIMES],
  replicas: ["个", "个从节点", ...TIMES],
  nodes: ["个", "个节点", ...TIMES],
  servers: ["台", "台服务器", ...TIMES],
  writes: ["次", "条", "次写入"],
};
const ANY_WORDS = ["any", "all", "unlimited", "no limit", "任意", "全部", "不限", "无限制"];
const ZERO_WORDS = ["none", "zero", "零", "无", "没有"];
const GROWTH_WORDS = table({ "same 不变": 1, "double twice 两倍 翻倍 翻一番": 2, "triple 三倍": 3 });
/** @type {[RegExp, string][]} Word orders that are rewritten, so that the number comes first and its unit last. */
const REWRITES = [
  [/^[x×] ?([0-9.,]+)$/, "$1x"],
  [/ ?(?:左右|以内)$/, ""],
  [/^增[长加] ?([0-9.,]+ ?%)$/, "+$1"],
  [/^每(秒|分钟|小时|天|周|月|年) ?(.+)$/, "$2/$1"],
  [/^([^0-9.]*[0-9]+)万([1-9])(?:千|(?![0-9.,十百]))/, "$1.$2万"], // 1万5 is 15,000
];

/**
 * Build a lookup table from {"space-separated names": value}.
 * @param {Record<string, number>} groups
 */
function table(groups) {
  return new Map(Object.entries(groups).flatMap(([names, value]) => names.split(" ").map((name) => [name, value])));
}

const BYTES = table({
  "b byte bytes 字节": 1, "k kb kilobyte kilobytes": 1e3, "m mb meg megs megabyte megabytes 兆 兆字节": 1e6,
  "g gb gig gigs gigabyte gigabytes 个g": 1e9, "t tb terabyte terabytes": 1e12, "p pb petabyte petabytes": 1e15,
  "ki kib": 2 ** 10, "mi mib": 2 ** 20, "gi gib": 2 ** 30, "ti tib": 2 ** 40, "pi pib": 2 ** 50,
});
const SECONDS = table({
  "ms msec millisecond milliseconds 毫秒": 0.001, "s sec secs second seconds 秒 秒钟": 1, "m min mins minute minutes 分 分钟": 60,
  "h hr hrs hour hours hourly 时 小时 个小时": 3600, "d day days daily 天 日": 86400, "w wk week weeks weekly 周 星期": 604800,
  "mo mon month months monthly 月 个月": MONTH, "y yr year years yearly annually 年": 12 * MONTH,
});
const MULTIPLIERS = table({ "k thousand": 1e3, "m mil million": 1e6, "b bn billion": 1e9, trillion: 1e12 });
const MULTIPLIER = new RegExp(`^(${[...MULTIPLIERS.keys()].join("|")})\\b ?(.*)$`);
// Unlike "k" and "m", these may also precede a unit of size or time.
const CHINESE_MULTIPLIER = /^([十百千]?)(万?)(亿?) ?(.*)$/;
// A Chinese numeral below 100, or "half", at the start of a quantity.
const NUMERAL = /^(?:大?约|大概|最多|至多|不超过)?(半|两|[二三四五六七八九]?十[一二三四五六七八九]?|[一二三四五六七八九])(?! ?[0-9.,十])/;
const NUMERALS = table({ 半: 0.5, 一: 1, "二 两": 2, 三: 3, 四: 4, 五: 5, 六: 6, 七: 7, 八: 8, 九: 9 });
const CHINESE_FACTORS = table({ 十: 10, 百: 100, 千: 1000, 万: 1e4, 亿: 1e8 });

/**
 * Return the factor and the divisor that convert a suffix to `unit`. One is missing if it doesn't fit.
 * @param {string} suffix
 * @param {string} unit
 * @returns {(number | undefined)[]}
 */
function scale(suffix, unit) {
  const [, ...words] = CHINESE_MULTIPLIER.exec(suffix) ?? [];
  const [factor, divisor] = unitScale(words.pop() ?? "", unit);
  return [factor && words.reduce((product, word) => product * (CHINESE_FACTORS.get(word) ?? 1), 1) * factor, divisor];
}

/**
 * Like `scale`, for a suffix without a Chinese multiplier.
 * @param {string} suffix
 * @param {string} unit
 * @returns {(number | undefined)[]}
 */
function unitScale(suffix, unit) {
  if (!suffix) return [1, 1];
  if (unit === "GB" || unit === "bytes") return [BYTES.get(suffix), unit === "GB" ? 1e9 : 1];
  if (unit === "s") return [SECONDS.get(suffix), 1];
  const match = MULTIPLIER.exec(suffix);
  const factor = match ? MULTIPLIERS.get(match[1]) : 1;
  const rest = match ? match[2] : suffix;
  if (unit === "/s") {
    const rate = RATE.exec(rest);
    return rate ? [factor, SECONDS.get(rate[1] ?? "s")] : [];
  }
  if (unit === "money") return priceScale(rest, factor ?? 1);
  return ["", unit, unit.slice(0, -1), ...COUNT_WORDS[unit] ?? []].includes(rest) ? [factor, 1] : [];
}

/**
 * Like `scale`, for what follows the multiplier of a price.
 * @param {string} suffix
 * @param {number} factor
 */
function priceScale(suffix, factor) {
  const price = MONEY.exec(suffix.replace(PER_SERVER, "").trim());
  if (!price) return [];
  // In a price, "/m" means a month rather than a minute.
  const period = !price[2] || price[2] === "m" ? MONTH : SECONDS.get(price[2]);
  return period ? [factor * MONTH, period * (price[1] ? 100 : 1)] : [];
}

/**
 * Return a text in lowercase, with single spaces, and with ASCII in place of full-width characters.
 * @param {string} text
 */
function normalize(text) {
  return text.replace(/[\uff01-\uff5e]/g, (wide) => String.fromCharCode(wide.charCodeAt(0) - 0xfee0))
    .replaceAll("。", ".").replaceAll("￥", "¥").toLowerCase().trim().replace(/\s+/g, " ");
}

/**
 * Rewrite texts such as "double" and "x2" as a number with a suffix.
 * @param {string} typed
 */
function numberFirst(typed) {
  if (GROWTH_WORDS.has(typed)) return `${GROWTH_WORDS.get(typed)}x`;
  return REWRITES.reduce((text, [pattern, replacement]) => text.replace(pattern, replacement), typed)
    .replace(NUMERAL, (_, numeral) => String(numeralValue(numeral)));
}

/** @param {string} numeral */
function numeralValue(numeral) {
  const [ones, tens] = numeral.split("十").reverse();
  return (tens === undefined ? 0 : 10 * (NUMERALS.get(tens) ?? 1)) + (NUMERALS.get(ones) ?? 0);
}

/** @param {string} unit */
function adviceFor(unit) {
  /** @type {Record<string, string>} */
  const examples = {
    GB: tr("Try 64 GB or 500 MB."),
    bytes: tr("Try 500 bytes or 2 kB."),
    s: tr("Try 30 s or 5 min."),
    "/s": tr("Try 2,000 or 200k/s."),
    money: tr("Try 500, 20k or $0.50/hr."),
    writes: tr("Try 1,000, 1.5M or any."),
  };
  return examples[unit] ?? tr("Try a plain number.");
}

const invalid = (/** @type {string[]} */ ...sentences) => new RangeError(joinSentences(sentences));

/**
 * Remove the thousands separators from a number, and turn a decimal comma into a point.
 * @param {string} digits
 */
function plainDigits(digits) {
  if (DECIMAL_POINT.test(digits)) return digits.replace(/[^0-9.]/g, "");
  if (DECIMAL_COMMA.test(digits)) return digits.replace(/[^0-9,]/g, "").replace(",", ".");
  throw invalid(tr("\"{digits}\" is ambiguous. Use a point for decimals and commas for thousands: 1,234.5.", { digits }));
}

/**
 * Convert a number and its suffix to `unit`, or throw a RangeError.
 * @param {number} number
 * @param {string} suffix
 * @param {string} unit
 * @returns {number}
 */
function convert(number, suffix, unit) {
  const part = unit === "s" ? DURATION_PART.exec(suffix) : null;
  const seconds = part && SECONDS.get(part[1]);
  if (part && seconds) {
    if (/^[0-9]+$/.test(part[2])) throw invalid(tr("\"{digits}\" needs a unit.", { digits: part[2] }), adviceFor(unit));
    return number * seconds + parseQuantity(part[2], unit);
  }
  const [factor, divisor] = scale(suffix, unit);
  if (factor && divisor) return (number * factor) / divisor;
  const advice = unit === "writes" && SECONDS.has(suffix) ? tr("Multiply the seconds by your peak writes.") : adviceFor(unit);
  throw invalid(tr("\"{suffix}\" isn't a unit for this value.", { suffix }), advice);
}

/**
 * Return the amount that a match of QUANTITY stands for, or throw a RangeError.
 * @param {RegExpExecArray} match
 * @param {string} unit
 * @param {number} [base]
 */
function amountOf([, sign, currency, digits, exponent = "", suffix], unit, base) {
  if (sign === "-") throw invalid(tr("The value can't be negative."));
  if (currency && unit !== "money") throw invalid(tr("This value isn't an amount of money."), adviceFor(unit));
  const number = Number(plainDigits(digits) + exponent);
  if (base === undefined) return convert(number, suffix, unit);
  if (TIMES.includes(suffix)) return base * number;
  const percent = /^%( more| growth)?$/.exec(suffix);
  if (!percent) return convert(number, suffix, unit);
  if (!sign && !percent[1]) throw invalid(tr("\"{digits}%\" is ambiguous. For growth, type +{digits}%.", { digits }));
  return base + (base * number) / 100;
}

/**
 * Return the amount that a text stands for, in `unit`, or throw a RangeError that names the cause.
 * @param {string} text
 * @param {string} unit
 * @param {number} [base] the amount that "2x" and "+50%" refer to
 */
export function parseQuantity(text, unit, base) {
  let typed = normalize(text);
  if (!typed) throw invalid(tr("Enter a value."), adviceFor(unit));
  if (["writes", "money"].includes(unit) && ANY_WORDS.includes(typed)) return ANY;
  if (["writes", "people"].includes(unit) && ZERO_WORDS.includes(typed)) return 0;
  // Chinese engineers write 10w for 10万. To others, and in a duration, "w" is writes or weeks.
  if (unit !== "s" && trc("what w means after a number", "w") === "万") typed = typed.replace(/([0-9]) ?w(?=[qt]ps|[^a-z]|$)/g, "$1万");
  const match = QUANTITY.exec(numberFirst(typed));
  if (!match) throw invalid(tr("\"{text}\" doesn't start with a number.", { text: text.trim() }), adviceFor(unit));
  const amount = amountOf(match, unit, base);
  if (amount > LARGEST) throw invalid(tr("That is too large to plan with."));
  if (amount > 0 && amount < SMALLEST) throw invalid(tr("That is too small to plan with."));
  return amount;
}

/**
 * Write an amount as text that `parseQuantity` accepts. A translation is used only if it accepts that too.
 * @param {number} amount
 * @param {string} unit
 */
export function inputText(amount, unit) {
  if (["writes", "money"].includes(unit) && amount >= ANY) {
    return ANY_WORDS.find((word) => word === trc("planner input", "any")) ?? "any";
  }
  const digits = amount.toLocaleString("en-US", { maximumSignificantDigits: 12 });
  if (unit === "/s") return `${digits}/s`;
  const bytes = trc("planner input", "bytes");
  if (unit === "bytes" && BYTES.has(bytes)) return `${digits} ${bytes}`;
  const seconds = trc("planner input", "s");
  if (unit === "s" && SECONDS.get(seconds) === 1) return `${digits} ${seconds}`;
  return ["GB", "bytes", "s"].includes(unit) ? `${digits} ${unit}` : digits;
}
