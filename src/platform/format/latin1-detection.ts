/**
 * Distinguishes Latin-1 text from binary data. Any bytes are valid Latin-1, so the heuristic looks for plausible words.
 */

/** Input up to this size is often printable by chance, so its ASCII characters must look like text too. */
const SHORT_BYTES = 24;
/** A long text may have one implausible word or symbol per this many bytes. */
const BYTES_PER_ODDITY = 256;
const CHUNK_BYTES = 4_096;
const SOH = 1;

const WORD = /^(?:\p{Lu}?\p{Ll}+(?:\p{Lu}\p{Ll}{2,})*|[\p{Lu}ß]+)$/u;
const WORDS = /[a-zA-ZÀ-ÖØ-öø-ÿ]+/g;
const HIGH = /[\xa0-\xff]/;
const ODDITIES = new RegExp(
  [
    /[À-ÿ]{3}/, // as in a varint
    /[¤¦¨¬\xad¯¶¸÷ÿ]/,
    /(?<=[^a-zA-Z\s"'])[À-ÖØ-ÿ](?![a-zA-ZÀ-ÿ])(?<![a-zA-Z][À-ÿ]{2})/, // a letter that belongs to no word
    /[À-ÖØ-ÿ][\d$%^`{~]/,
    /(?<=[^\w\s"'(>=.!?])[¡-¿×](?![\d\s])/,
    /[¡-¿×][^\w\s"'),.:;<\p{Cc}]/u,
  ]
    .map(({ source }) => source)
    .join("|"),
  "gu",
);
const SHORT_TEXT =
  /^["{[(<¿¡£§]*[\p{L}\d]+(?:(?:[-_.,:;|/@'=>\t°]|[.,:]? [°£(]?|"[:,] ?"?|<\/)[\p{L}\d]+)*[.!?°²³">}\])]*\s*$/u;

/** A short text must use one alphabet: German, French, Spanish, Portuguese, Italian, Dutch, Nordic or Icelandic. */
const ALPHABETS: readonly string[] = [
  "äöüß",
  "àâçéèêëîïôùû",
  "áéíñóúü",
  "áàâãçéêíóôõú",
  "àèéìòù",
  "éëïö",
  "åäæéöø",
  "áæðéíóöúýþ",
];

/** Maps each byte to the same code point. `TextDecoder` would use Windows-1252. */
export function latin1(bytes: Uint8Array): string {
  let text = "";
  for (let at = 0; at < bytes.length; at += CHUNK_BYTES)
    text += String.fromCharCode(...bytes.subarray(at, at + CHUNK_BYTES));
  return text;
}

/** Detects FIX protocol messages: fields such as `35=D`, each ended by SOH. The last field may be truncated. */
export function isFix(text: string): boolean {
  const fields = text.split(String.fromCharCode(SOH), 4).slice(0, -1);
  return fields.length >= 2 && fields.every((field) => /^\d{1,5}=\P{Cc}+$/u.test(field));
}

/**
 * @param bytes data that is not valid UTF-8
 * @returns null unless the data looks like Latin-1 text
 */
export function latin1TextOf(bytes: Uint8Array): string | null {
  if (bytes.some(isControl)) return null;
  const text = latin1(bytes);
  if (bytes.includes(SOH) && !isFix(text)) return null;
  const isShort = text.length <= SHORT_BYTES;
  if (isShort && !isShortText(text)) return null;
  const oddWords = (text.match(WORDS) ?? []).filter((word) => (isShort || HIGH.test(word)) && !WORD.test(word));
  const oddities = oddWords.length + (text.match(ODDITIES)?.length ?? 0);
  return oddities <= text.length / BYTES_PER_ODDITY && /[a-z\d]/i.test(text) ? text : null;
}

function isShortText(text: string): boolean {
  const letters = text.toLowerCase().match(/[ß-ÿ]/g) ?? [];
  return (
    SHORT_TEXT.test(text) &&
    !/\d\p{L}|(?!ß)\p{Ll}\p{Lu}|[ªº]/u.test(text) &&
    ALPHABETS.some((alphabet) => letters.every((letter) => alphabet.includes(letter)))
  );
}

/** Tab, line feed, carriage return and SOH are allowed. */
const isControl = (byte: number): boolean =>
  byte < 0x20 ? byte !== 0x09 && byte !== 0x0a && byte !== 0x0d && byte !== SOH : byte >= 0x7f && byte < 0xa0;
