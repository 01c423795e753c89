/** Helpers that inspect rendered diagrams. */
import type { Shape } from "../../../src/console/drawings/svg.js";

export function allOf(shape: Shape): readonly Shape[] {
  return [shape, ...shape.children.flatMap((child) => (typeof child === "string" ? [] : allOf(child)))];
}

export const withClass = (shape: Shape, ...names: readonly string[]): readonly Shape[] =>
  allOf(shape).filter(({ attributes }) => names.every((name) => String(attributes["class"]).split(" ").includes(name)));

export const wordsOf = (shape: Shape): readonly string[] =>
  allOf(shape).flatMap(({ tag, children }) =>
    tag === "text" ? children.filter((one) => typeof one === "string") : [],
  );

/**
 * Finds invalid numbers, missing values in text, and inline styles, which the console's content security policy would
 * block.
 */
export function flawsOf(shape: Shape): readonly string[] {
  return allOf(shape).flatMap(({ tag, attributes, children }) => {
    const own = [...Object.values(attributes), ...children.filter((one) => typeof one === "string")].join(" ");
    const isFlawed =
      /NaN|Infinity|undefined|null/.test(own) || "style" in attributes || Number(attributes["width"]) < 0;
    return isFlawed ? `${tag}: ${own}` : [];
  });
}
