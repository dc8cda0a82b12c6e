// Rank search results: a pasted error, the page that teaches a term, an error's code, other lessons, other pages, then
// the API reference.
// Sphinx only knows whether a page contains a word, and it reads MOVED as a form of "move".

{
  /** @type {Record<string, string[]>} The terms that each lesson or guide teaches, in lowercase. */
  const TOPICS = {
    "01-measure/meet-redis": ["data type", "sorted set"],
    "01-measure/first-server": ["resp"],
    "01-measure/inside-a-key": ["activedefrag", "listpack", "quicklist", "sds", "skip list", "skiplist", "sorted set a skip list", "rehash", "rehashing", "string or hash", "string or a hash", "bitmap", "hyperloglog", "geo", "memcached"],
    "01-measure/benchmark": ["redis-benchmark", "latency", "throughput", "pipeline", "redis fast", "redis so fast", "redis is fast", "event loop", "multiplexing", "epoll", "i/o thread", "io-threads"],
    "02-replication/read-write-split": ["replicaof", "stale read", "wait", "expire on a replica", "expire on replica"],
    "02-replication/how-replicas-sync": ["psync", "backlog"],
    "02-replication/persistence": ["rdb", "aof", "bgsave", "appendfsync", "hybrid persistence", "cold backup", "hot backup", "huge page"],
    "03-sentinel/automatic-failover": ["sentinel", "down-after-milliseconds"],
    "03-sentinel/how-sentinels-agree": ["quorum", "split brain", "min-replicas-to-write"],
    "04-cluster/build-a-cluster": ["cluster meet", "cluster nodes"],
    "04-cluster/slots-and-redirection": ["moved", "ask", "hash slot", "hash tag", "crossslot"],
    "04-cluster/failure-and-consistency": ["pfail"],
    "04-cluster/maintenance": ["reshard", "rebalance"],
    "05-sharding/limits-of-gossip": ["gossip", "16384 slots", "16,384 slots", "16384 hash slots", "16,384 hash slots"],
    "05-sharding/consistent-hashing": ["consistent hashing", "ketama"],
    "05-sharding/ring-proxy": ["twemproxy"],
    "05-sharding/failing-shards": ["auto_eject_hosts"],
    "06-choosing/which-mode": ["sentinel vs cluster", "cluster vs sentinel", "sentinel or cluster", "cluster or sentinel"],
    "07-caching/cache-aside": ["cache-aside", "invalidation", "double delete", "stale set", "asyncio", "lua"],
    "07-caching/stampede": ["stampede", "thundering herd", "penetration", "avalanche", "single flight", "bloom filter"],
    "07-caching/hot-keys": ["hot key", "big key", "slowlog", "bigkeys", "hotkeys", "unlink", "client tracking"],
    "07-caching/locks": ["lock", "locks", "distributed lock", "redlock", "fencing token"],
    "07-caching/eviction": ["eviction", "maxmemory", "lru", "lfu", "miss ratio", "active expiry", "passive expiry"],
    "07-caching/on-call": ["metastable failure", "load shedding", "cold cache", "goodput"],
    "07-caching/two-level-caches": ["two-level cache", "local cache", "near cache"],
    "07-caching/test-your-code": ["pytest", "fakeredis", "fixture", "fixtures"],
    "07-caching/failed-delete": ["outbox", "change data capture", "cdc", "canal", "debezium", "dual write", "read-through", "write-through"],
    "07-caching/queues": ["write-behind", "job queue", "list or stream", "list or a stream", "consumer group", "delayed job", "delay queue", "delayed queue", "message queue"],
    "07-caching/sold-twice": ["transaction", "rollback", "optimistic locking", "rate limiter", "flash sale", "idempotency key", "evalsha", "token bucket"],
    "08-on-call/what-to-watch": ["monitoring", "alert", "alerts", "prometheus", "promtool", "redis_exporter", "errorstats"],
    "08-on-call/changing-a-running-system": ["upgrade", "rdb version", "nat", "announce-ip", "managed service"],
    "08-on-call/sentinel-in-containers": ["kubernetes", "docker", "statefulset", "resolve-hostnames"],
    "book/appendix-spring-boot": ["spring boot"],
  };
  const TIER = 1000; // more than any score of Sphinx's own
  const PASTED_TIER = 100; // more than the length of any topic

  /** @type {{topics?: Record<string, string[]>, synonyms?: Record<string, string[]>, ignored?: string[], english?: Record<string, string>}} From `search.yml` in a translation. */
  const { topics: translatedTopics = {}, synonyms = {}, ignored = [], english = {} } = /** @type {any} */ (window).redislabEdition?.search ?? {};
  for (const [page, topics] of Object.entries(translatedTopics)) TOPICS[page] = [...(TOPICS[page] ?? []), ...topics];

  /**
   * Surround each word with spaces. Chinese has no word boundaries, so there each character counts as a word.
   * @param {string} text
   */
  const normalize = (text) => ` ${(text.toLowerCase().match(/\p{Script=Han}|(?:(?!\p{Script=Han})[\p{L}\p{N}])+/gu) ?? []).join(" ")} `;

  const bookTerms = new Map(Object.entries(synonyms).flatMap(([term, others]) => [term, ...others].map((name) => [name, term])));
  for (const word of ignored) bookTerms.set(word, " ");
  const anyName = new RegExp([...bookTerms.keys()].sort((a, b) => b.length - a.length).join("|"), "g");

  /**
   * Replace the other names of a thing with the one that the book uses, and drop the words of a question.
   * @param {string} query
   */
  const inBookTerms = (query) => query.normalize("NFKC").toLowerCase()
    .replace(/(?<=\p{Script=Han})\s+(?=[a-z])|(?<=[a-z])\s+(?=\p{Script=Han})/gu, "")
    .replace(anyName, (name) => bookTerms.get(name) ?? name);

  const anyTerm = new RegExp(`(${[...Object.keys(english), ...Object.keys(synonyms)].filter((term) => /^\P{ASCII}{2,}$/u.test(term)).sort((a, b) => b.length - a.length).join("|")})`);

  /**
   * Split a run of characters around the book's terms, and elsewhere between words of the browser's dictionary. That
   * takes an unknown word for single characters, so those stay with their neighbors.
   * @param {string} text
   */
  const splitWords = (text) => text.split(anyTerm).flatMap((part, at) => {
    if (at % 2 || !Intl.Segmenter) return part;
    const words = [...new Intl.Segmenter(document.documentElement.lang, { granularity: "word" }).segment(part)].map(({ segment }) => segment);
    return words.map((word, index) => (word.length > 1 && words[index - 1]?.length > 1 ? ` ${word}` : word)).join("").split(" ");
  }).filter(Boolean);

  /**
   * Translate the terms in a query. A query without any stays as it was typed.
   * @param {string} query
   */
  function inEnglish(query) {
    const plain = inBookTerms(query);
    const terms = Object.keys(english).filter((term) => plain.includes(term)).sort((a, b) => b.length - a.length);
    if (!terms.length) return query;
    return terms.reduce((text, term) => text.replaceAll(term, ` ${english[term]} `), plain).replace(/[\s?]+/g, " ").trim();
  }

  /**
   * Return the length of the longest topic of a page that the query contains, or 0.
   * @param {string} page
   * @param {string} query
   */
  function topicMatch(page, query) {
    const topics = (TOPICS[page.replace("notebooks/", "")] ?? [])
      .filter((topic) => [topic, `${topic}s`].some((form) => normalize(query).includes(normalize(form))));
    return Math.max(0, ...topics.map((topic) => topic.length));
  }

  /** @param {[string, string, string, string | null, number]} result Page, title, anchor, description, score. */
  function score([page, , anchor, , sphinxScore]) {
    if (page.startsWith("book/api")) return sphinxScore - TIER;
    /** @type {{phrase: string, errors: {page: string, id: string, words: string}[]}} From search-results.js. */
    const { phrase, errors } = /** @type {any} */ (window).redislabSearch;
    const rank = errors.findIndex((error) => page === error.page && anchor === `#${error.id}`);
    if (rank >= 0) return (errors[rank].words ? PASTED_TIER : 2) * TIER - 1 - rank;
    const topic = topicMatch(page, inBookTerms(phrase));
    const tier = topic || page.startsWith("notebooks/") ? 1 + topic : 0;
    return sphinxScore + tier * TIER;
  }

  Object.assign(window, { redislabTopics: TOPICS, redislabInBookTerms: inBookTerms, redislabSplitWords: splitWords }); // for a test, and for search_language.py
  Object.assign(window, { redislabQueryInEnglish: inEnglish }); // for language.js
  document.addEventListener("DOMContentLoaded", () => {
    const scorer = /** @type {any} */ (window).Scorer;
    if (scorer) scorer.score = score;
  });
}
