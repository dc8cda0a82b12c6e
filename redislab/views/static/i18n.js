// Translations for scripts: the same functions as in `redislab/i18n/messages.py`.
//
//   tr("{node} is down.", { node })
//   trn("{count} write was lost.", "{count} writes were lost.", lost)
//
// A message is one literal in double quotes, so that the catalog's tools find it. Views import the functions from
// translate.js, and the website's scripts use `redislabI18n`. This file exports nothing, so that it works both as a
// module and as a page's first script.

(() => {
  const UNTRANSLATED_MARK = "[EN] ";
  const PLURAL_PERIOD = 100;
  const NUMBERS = new Intl.NumberFormat("en-US");
  const SOFT_SPACE = "\ufdd0"; // these three are explained in `redislab/i18n/spacing.py`
  const PUNCTUATION = "[\u3001-\u3011\uff01-\uff60]";
  const WIDE = "[\u2e80-\u9fff\uf900-\ufaff\uff01-\uff60]";
  const NEEDLESS_SPACE = new RegExp(`(${PUNCTUATION}|${WIDE}(?=${SOFT_SPACE}${WIDE}))${SOFT_SPACE}|${SOFT_SPACE}(?=${PUNCTUATION})`, "g");

  const resolveSpaces = (/** @type {string} */ text) => text.replace(NEEDLESS_SPACE, "$1").replaceAll(SOFT_SPACE, " ");

  /** @param {string} template @param {MessageValues} values */
  const fill = (template, values) =>
    template.replace(/\{(\w+)\}/g, (whole, name) => (Object.hasOwn(values, name) ? String(values[name]) : whole));

  /** @param {() => MessageCatalog | undefined} currentCatalog Returns nothing for English. @returns {Translator} */
  function createTranslator(currentCatalog) {
    /** @param {string} key @param {number} [count] */
    function find(key, count) {
      const { messages = {}, plurals = [] } = currentCatalog() ?? {};
      if (!Object.hasOwn(messages, key)) return undefined;
      const forms = messages[key];
      if (count === undefined || !plurals.length) return forms[0];
      const whole = Math.abs(count);
      return forms[plurals[Math.min(whole, PLURAL_PERIOD + (whole % PLURAL_PERIOD))]] ?? forms.at(-1);
    }

    /** @param {string} key @param {string} english @param {MessageValues} [values] @param {number} [count] */
    function translate(key, english, values = {}, count = undefined) {
      if (!currentCatalog() || !key) return fill(english, values);
      const template = find(key, count);
      if (template === undefined) return UNTRANSLATED_MARK + fill(english, values);
      return resolveSpaces(fill(template.replaceAll(" {", `${SOFT_SPACE}{`).replaceAll("} ", `}${SOFT_SPACE}`), values));
    }

    /** @type {Translator["trc"]} */
    const trc = (context, text, values) => translate(`${context}\x04${text}`, text, values);

    return {
      tr: (text, values) => translate(text, text, values),
      trc,
      trn: (singular, plural, count, values) =>
        translate(singular, count === 1 ? singular : plural, { count: NUMBERS.format(count), ...values }, count),
      trNoop: (text) => text,
      trLabel: (name) => find(name) ?? name,
      joinSentences(sentences) {
        const parts = sentences.filter(Boolean);
        return currentCatalog() ? resolveSpaces(parts.join(SOFT_SPACE)) : parts.join(" ");
      },
      joinList(items, { conjunction = true } = {}) {
        const separator = trc("list separator", ", ").replace(UNTRANSLATED_MARK, "");
        if (!conjunction || items.length < 2) return items.join(separator);
        return trc("list", "{others} and {last}", { others: items.slice(0, -1).join(separator), last: items.at(-1) });
      },
      columns: (text) => text.length + (text.match(new RegExp(WIDE, "g"))?.length ?? 0),
    };
  }

  globalThis.redislabTranslator = createTranslator;
  globalThis.redislabI18n = createTranslator(() => globalThis.redislabMessages);
})();
