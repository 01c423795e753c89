/** Words of commands that a message advises, ready to be pasted into a shell. */

/** A word of a command, as a shell takes it. One with control characters is written as `$'a\x0ab'`, which can be copied from a terminal. */
export function quoted(word: string): string {
  const bytes = (sign: string) => Buffer.from(sign).toString("hex").replace(/../g, "\\x$&");
  if (/\p{Cc}/u.test(word)) return `$'${word.replace(/[\p{Cc}'"\\]/gu, bytes)}'`;
  return /^[\w@+:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`;
}
