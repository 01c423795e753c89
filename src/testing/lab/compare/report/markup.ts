/** HTML and SVG templates: contents are escaped, unless they are markup themselves. */
import { assert } from "../../../../platform/base/assert.js";
import type { Shape } from "../../../../console/drawings/svg.js";

export class Markup {
  constructor(readonly text: string) {}
}

export type Content = string | number | Markup | Shape | readonly Content[];

export function markup(parts: TemplateStringsArray, ...contents: readonly Content[]): Markup {
  return new Markup(parts.map((part, i) => part + (i < contents.length ? textOf(contents[i] ?? "") : "")).join(""));
}

function textOf(content: Content): string {
  if (content instanceof Markup) return content.text;
  if (typeof content === "number") return numberText(content);
  if (typeof content === "string") return escaped(content);
  return "tag" in content ? shapeText(content) : content.map(textOf).join("");
}

function shapeText({ tag, attributes, children }: Shape): string {
  const opening = [tag, ...Object.entries(attributes).map(([name, value]) => `${name}="${textOf(value)}"`)].join(" ");
  return children.length === 0 ? `<${opening}/>` : `<${opening}>${textOf(children)}</${tag}>`;
}

function numberText(n: number): string {
  assert(Number.isFinite(n), "numbers on the page are finite");
  return String(Math.round(n * 100) / 100);
}

const ENTITIES: { readonly [sign: string]: string } = {
  "&": "&amp;",
  "<": "&lt;",
  ">": "&gt;",
  '"': "&quot;",
  "'": "&#39;",
};

/** Control characters are shown as replacement characters. */
function escaped(text: string): string {
  return text
    .replace(/[\u0000-\u0008\u000b-\u001f\u007f-\u009f]/g, "\ufffd")
    .replace(/[&<>"']/g, (sign) => ENTITIES[sign] ?? "");
}
