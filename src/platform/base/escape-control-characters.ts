/**
 * Escapes text for terminals. Control characters in client-chosen names could otherwise control an operator's terminal.
 */

const escaped = (character: string): string => `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`;

/** Keeps line breaks and tabs. The escapes are those of JSON and YAML, so a text in either keeps its meaning. */
export const printable = (text: string): string => text.replace(/[^\P{Cc}\n\t]/gu, escaped);

/** Like `printable`, but also escapes line breaks and tabs. */
export const oneLine = (text: string): string => text.replace(/\p{Cc}/gu, escaped);

/** For record contents. Also escapes bidirectional controls and Unicode line separators. */
export const visible = (text: string): string => printable(text).replace(/[\p{Bidi_Control}\p{Zl}\p{Zp}]/gu, escaped);

/** Matches a valid multi-byte UTF-8 sequence, or else one invalid byte, in bytes decoded as Latin-1. */
const BEYOND_ASCII =
  /([\xc2-\xdf][\x80-\xbf]|(?:\xe0[\xa0-\xbf]|\xed[\x80-\x9f]|[\xe1-\xec\xee\xef][\x80-\xbf])[\x80-\xbf]|(?:\xf0[\x90-\xbf]|[\xf1-\xf3][\x80-\xbf]|\xf4[\x80-\x8f])[\x80-\xbf]{2})|[\x80-\xff]/g;

/** Like `visible`, for bytes. Invalid UTF-8 bytes are escaped, as in `\x9b`, because some terminals interpret them. */
export function visibleBytes(bytes: Uint8Array): string {
  const valid = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)
    .toString("latin1")
    .replace(BEYOND_ASCII, (byte, character?: string) => character ?? `\\x${byte.charCodeAt(0).toString(16)}`);
  return visible(Buffer.from(valid, "latin1").toString("utf8"));
}
