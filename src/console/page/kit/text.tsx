/** Text that clients have chosen. Characters that would act or hide are shown by their number. */
import type { ComponentChildren } from "preact";

/** Controls, and formatting such as bidi overrides. The two joiners belong to emoji and scripts. */
const UNSEEN = /((?:(?![\u200c\u200d])[\p{C}\p{Zl}\p{Zp}](?<!\p{Cn}))+)/u;
const UNSEEN_IN_LINES = /((?:(?![\u200c\u200d\t\n])[\p{C}\p{Zl}\p{Zp}](?<!\p{Cn}))+)/u;
const ESCAPES: { readonly [letter: string]: string } = { "\n": "\\n", "\r": "\\r", "\t": "\\t" };

const markOf = (letter: string) =>
  ESCAPES[letter] ?? `U+${(letter.codePointAt(0) ?? 0).toString(16).toUpperCase().padStart(4, "0")}`;

/** Text and marks in turn. */
const partsOf = (text: string, hasLines: boolean) =>
  text
    .split(hasLines ? UNSEEN_IN_LINES : UNSEEN)
    .map((part, i) => (i % 2 === 0 ? part : Array.from(part, markOf).join(" ")));

/** For a name, or a sentence with names. What is no string stays as it is. */
export function marked(content: ComponentChildren, { hasLines = false } = {}): ComponentChildren {
  if (Array.isArray(content)) return content.map((one: ComponentChildren) => marked(one, { hasLines }));
  if (typeof content !== "string") return content;
  return partsOf(content, hasLines).map((part, i) => (i % 2 === 0 ? part : <span class="mark">{part}</span>));
}

/** The same where no element can stand, as in a tab's title. */
export const spelledOut = (text: string) => partsOf(text, false).join("");

export function Text({ text, hasLines = false }: { text: string; hasLines?: boolean }) {
  return <bdi dir="ltr">{marked(text, { hasLines })}</bdi>;
}
