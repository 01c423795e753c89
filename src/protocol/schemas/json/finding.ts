/** What the rules of compatibility are given, and what they return. */
import { isCombined, isTyped, type Shape } from "./shape.js";

/** Why the reader's shape cannot take all that the writer's allows. */
export interface Finding {
  /** From the path of the two shapes; empty, or starting with a slash. */
  readonly at: string;
  /** The reason is a clause about "the reader's schema" and "the writer's schema". */
  readonly difference?: { readonly kind: string; readonly reason: string };
  /** Shapes within the two, whose differences tell more. */
  readonly within?: { readonly reader: Shape; readonly writer: Shape };
}

export interface Judge {
  /** True until the opposite is known. A rule that was told so in error is asked again. */
  reads(reader: Shape, writer: Shape): boolean;
  /** Whether a name matches a pattern of `patternProperties`; null if that cannot be told in linear time. */
  matches(pattern: string, name: string): boolean | null;
  /** Counts work that grows with the schemas. It throws once there has been too much. */
  spend(steps: number): void;
}

export function differs(at: string, kind: string, reason: string, within?: Finding["within"]): Finding {
  return { at, difference: { kind, reason }, ...(within === undefined ? {} : { within }) };
}

/** The findings for two shapes within: none if they are compatible. */
export function descend(judge: Judge, at: string, reader: Shape, writer: Shape): Finding[] {
  return judge.reads(reader, writer) ? [] : [{ at, within: { reader, writer } }];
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
