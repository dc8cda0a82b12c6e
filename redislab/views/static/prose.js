// Sentences that mark code with backticks.

/** @param {any} kit */
export default function create({ html }) {
  /** @type {(text: string) => (string | HTMLElement)[]} Text, with what stands between backticks as code. */
  const prose = (text) => String(text).split(/`([^`]+)`/).map((part, at) => (at % 2 ? html("code", {}, part) : part));

  return { prose };
}
