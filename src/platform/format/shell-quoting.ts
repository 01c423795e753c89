/** Shell quoting for the commands that messages suggest. */

/** Quotes a word if a shell needs that. Control characters become `$'a\x0ab'`, which can be copied from a terminal. */
export function quoted(word: string): string {
  if (/\p{Cc}/u.test(word)) return `$'${word.replace(/[\p{Cc}'"\\]/gu, escaped)}'`;
  return /^[\w@+:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`;
}

function escaped(character: string): string {
  return Array.from(new TextEncoder().encode(character), (byte) => `\\x${byte.toString(16).padStart(2, "0")}`).join("");
}
