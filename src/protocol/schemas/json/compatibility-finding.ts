/** The input and result types of the JSON Schema compatibility rules. */
import { isCombined, isTyped, type Shape } from "./shape-normalizer.js";

/** A reason why the reader's schema rejects a value that the writer's schema allows. */
export interface Finding {
  /** The path relative to the compared schemas. It is empty or starts with a slash. */
  readonly at: string;
  /** The reason is a clause about "the reader's schema" and "the writer's schema". */
  readonly difference?: { readonly kind: string; readonly reason: string };
  /** A pair of subschemas whose comparison gives more detail. */
  readonly within?: { readonly reader: Shape; readonly writer: Shape };
}

export interface Comparator {
  /**
   * Whether `reader` accepts all values of `writer`. Optimistic: if a true result proves wrong, the caller is rerun.
   */
  reads(reader: Shape, writer: Shape): boolean;
  /** Whether a name matches a `patternProperties` pattern. Null if the pattern cannot be evaluated in linear time. */
  matches(pattern: string, name: string): boolean | null;
  /** Charges steps against the comparison's work limit, and throws if the limit is exceeded. */
  spend(steps: number): void;
}

export function differs(at: string, kind: string, reason: string, within?: Finding["within"]): Finding {
  return { at, difference: { kind, reason }, ...(within === undefined ? {} : { within }) };
}

/** Compares two subschemas. Returns no findings if they are compatible. */
export function descend(comparator: Comparator, at: string, reader: Shape, writer: Shape): Finding[] {
  return comparator.reads(reader, writer) ? [] : [{ at, within: { reader, writer } }];
}

export function typeChanged(reader: Shape, writer: Shape): Finding {
  const reason = `the reader's schema has ${describeShape(reader)}, and the writer's schema ${describeShape(writer)}`;
  return differs("", "TYPE_CHANGED", reason);
}

export function describeShape(shape: Shape): string {
  if (isTyped(shape)) return `the type ${shape.kind}`;
  if (shape.kind === "true" || shape.kind === "false") return shape.kind === "true" ? "any value" : "no value";
  if (!isCombined(shape) || shape.isWritten) return `"${shape.kind}"`;
  const parts = [...shape.parts().values()].map((part) => (isCombined(part) ? `"${part.kind}"` : describeShape(part)));
  return parts.join(shape.kind === "allOf" ? " with " : " or ");
}
