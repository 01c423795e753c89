/** Renders untrusted text from clients. Control and invisible characters are shown as escapes or code points. */
import type { ComponentChildren } from "preact";

/**
 * Matches control and format characters such as bidi overrides, except ZWJ and ZWNJ, which emoji and some scripts need.
 */
const UNSEEN = /((?:(?![\u200c\u200d])[\p{C}\p{Zl}\p{Zp}](?<!\p{Cn}))+)/u;
const UNSEEN_IN_LINES = /((?:(?![\u200c\u200d\t\n])[\p{C}\p{Zl}\p{Zp}](?<!\p{Cn}))+)/u;
const ESCAPES: { readonly [letter: string]: string } = { "\n": "\\n", "\r": "\\r", "\t": "\\t" };

const markOf = (letter: string) =>
  ESCAPES[letter] ?? `U+${(letter.codePointAt(0) ?? 0).toString(16).toUpperCase().padStart(4, "0")}`;

/** Splits text into alternating plain and escaped parts. */
const partsOf = (text: string, hasLines: boolean) =>
  text
    .split(hasLines ? UNSEEN_IN_LINES : UNSEEN)
    .map((part, i) => (i % 2 === 0 ? part : Array.from(part, markOf).join(" ")));

/** Replaces invisible characters in strings with highlighted escapes. Other content is returned unchanged. */
export function marked(content: ComponentChildren, { hasLines = false } = {}): ComponentChildren {
  if (Array.isArray(content)) return content.map((one: ComponentChildren) => marked(one, { hasLines }));
  if (typeof content !== "string") return content;
  return partsOf(content, hasLines).map((part, i) => (i % 2 === 0 ? part : <span class="mark">{part}</span>));
}

/** Like `marked`, but returns plain text, for example for the document title. */
export const spelledOut = (text: string) => partsOf(text, false).join("");

export function Text({ text, hasLines = false }: { text: string; hasLines?: boolean }) {
  return <bdi dir="ltr">{marked(text, { hasLines })}</bdi>;
}
