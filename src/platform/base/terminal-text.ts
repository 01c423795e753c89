/** Text for a terminal. Clients choose their names, and a control character in one would steer the terminal of whoever looks at the cluster. */

const escaped = (character: string): string => `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`;

/** Keeps line breaks and tabs. The escapes are those of JSON and YAML, so a text in either keeps its meaning. */
export const printable = (text: string): string => text.replace(/[^\P{Cc}\n\t]/gu, escaped);

/** Without line breaks and tabs either. */
export const oneLine = (text: string): string => text.replace(/\p{Cc}/gu, escaped);

/** For records. Also escapes the marks that reorder text, and Unicode's own line breaks. */
export const visible = (text: string): string => printable(text).replace(/[\p{Bidi_Control}\p{Zl}\p{Zp}]/gu, escaped);

/** A character of UTF-8 beyond ASCII, or else one byte that is none, in a text that has a character for each byte. */
const BEYOND_ASCII =
  /([\xc2-\xdf][\x80-\xbf]|(?:\xe0[\xa0-\xbf]|\xed[\x80-\x9f]|[\xe1-\xec\xee\xef][\x80-\xbf])[\x80-\xbf]|(?:\xf0[\x90-\xbf]|[\xf1-\xf3][\x80-\xbf]|\xf4[\x80-\x8f])[\x80-\xbf]{2})|[\x80-\xff]/g;

/** The same of bytes. One that is no part of UTF-8 becomes `\x9b`, because some terminals obey it. */
export function visibleBytes(bytes: Uint8Array): string {
  const valid = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)
    .toString("latin1")
    .replace(BEYOND_ASCII, (byte, character?: string) => character ?? `\\x${byte.charCodeAt(0).toString(16)}`);
  return visible(Buffer.from(valid, "latin1").toString("utf8"));
}
