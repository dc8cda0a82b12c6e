// The types of i18n.js, which views and the website's scripts share.

type MessageValues = Record<string, unknown>;
type MessageCatalog = { messages: Record<string, string[]>; plurals: number[] };

interface Translator {
  tr(text: string, values?: MessageValues): string;
  /** `count` is also a placeholder, with thousands separators. */
  trn(singular: string, plural: string, count: number, values?: MessageValues): string;
  trc(context: string, text: string, values?: MessageValues): string;
  trNoop<Text extends string>(text: Text): Text;
  trLabel(name: string): string;
  joinSentences(sentences: (string | null | undefined | false)[]): string;
  joinList(items: string[], options?: { conjunction?: boolean }): string;
  /** A text's width in Latin letters: a Chinese character counts as two. */
  columns(text: string): number;
}

declare var redislabMessages: MessageCatalog | undefined;
declare var redislabI18n: Translator;
declare var redislabTranslator: (currentCatalog: () => MessageCatalog | undefined) => Translator;
