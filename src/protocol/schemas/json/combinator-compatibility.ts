/**
 * Compatibility rules for `allOf`, `anyOf` and `oneOf`. As in Confluent's registry, alternatives are assumed not to
 * overlap.
 */
import {
  descend,
  describeShape,
  differs,
  typeChanged,
  type Finding,
  type Comparator,
} from "./compatibility-finding.js";
import { isCombined, type Combined, type Shape } from "./shape-normalizer.js";

type Part = readonly [digest: string, shape: Shape];

/** Compares two schemas, of which at least one is an `allOf`, `anyOf` or `oneOf`. */
export function compareCombined(comparator: Comparator, reader: Shape, writer: Shape): readonly Finding[] {
  const [read, written] = [partsOf(reader), partsOf(writer)];
  const both = isCombined(reader) && isCombined(writer) ? { reader, writer } : null;
  const isAlike = both !== null && (reader.kind === writer.kind || reader.kind === "anyOf");
  const findings = isAlike ? compareParts(comparator, both.reader, both.writer) : null;
  if (findings?.length === 0) return [];

  // One compatible subschema suffices if it is an alternative of the reader, or part of the writer's `allOf`.
  const isSum = (shape: Shape) => shape.kind === "anyOf" || shape.kind === "oneOf";
  if (isSum(reader) && [...read.values()].some((part) => comparator.reads(part, writer))) return [];
  if (writer.kind === "allOf" && [...written.values()].some((part) => comparator.reads(reader, part))) return [];
  if (findings !== null && (read.size > 1 || written.size > 1) && reader.kind === writer.kind) return findings;

  const [onlyRead, onlyWritten] = [read, written].map((parts) =>
    parts.size === 1 ? [...parts.values()][0] : undefined,
  );
  if (onlyWritten !== undefined) return descend(comparator, "", reader, onlyWritten);
  if (onlyRead !== undefined) return descend(comparator, "", onlyRead, writer);
  if (findings !== null) return findings;
  if (both === null) return [typeChanged(reader, writer)];
  const reason = `the reader's schema has ${describeShape(reader)}, and the writer's schema ${describeShape(writer)}`;
  return [differs("", "COMBINED_TYPE_CHANGED", reason)];
}

function partsOf(shape: Shape): ReadonlyMap<string, Shape> {
  return isCombined(shape) ? shape.parts() : new Map();
}

/** Each `allOf` subschema of the reader, or each alternative of the writer, needs a distinct compatible counterpart. */
function compareParts(comparator: Comparator, reader: Combined, writer: Combined): Finding[] {
  const isProduct = reader.kind === "allOf";
  const [needing, offered] = isProduct ? [reader.parts(), writer.parts()] : [writer.parts(), reader.parts()];
  const sides = (part: Shape, other: Shape) =>
    isProduct ? { reader: part, writer: other } : { reader: other, writer: part };
  const fits = (part: Shape, other: Shape) => {
    const { reader, writer } = sides(part, other);
    return comparator.reads(reader, writer);
  };
  comparator.spend(needing.size + offered.size);
  const { unmatched, free } = match([...needing], offered, fits);
  const findings: Finding[] = [];
  if (needing.size > offered.size) {
    const counts = `${reader.parts().size} ${isProduct ? "conditions" : "alternatives"}`;
    const reason = `the reader's schema has ${counts}, and the writer's schema ${writer.parts().size}`;
    findings.push(differs("", isProduct ? "PRODUCT_TYPE_EXTENDED" : "SUM_TYPE_NARROWED", reason));
  }
  if (unmatched.length === 0 || free.length === 0) return findings;
  const reason = isProduct
    ? "the reader's schema has a condition that the writer's schema does not meet"
    : "the writer's schema has an alternative that the reader's schema does not accept";
  findings.push(differs("", "COMBINED_TYPE_SUBSCHEMAS_CHANGED", reason));

  // Unmatched subschemas of the same kind on both sides are probably two versions of one edited subschema.
  const written = [...writer.parts().values()];
  for (const part of unmatched) {
    comparator.spend(free.length + written.length);
    const at = free.findIndex(({ kind }) => kind === part.kind);
    const [other] = at < 0 ? [] : free.splice(at, 1);
    if (other === undefined) continue;
    const within = sides(part, other);
    findings.push({ at: writer.isWritten ? `/${writer.kind}/${written.indexOf(within.writer)}` : "", within });
  }
  return findings;
}

/**
 * Finds a maximum bipartite matching with augmenting paths. Each subschema first tries the counterpart with identical
 * text or, if there is none, with the same index.
 */
function match(
  needing: readonly Part[],
  offered: ReadonlyMap<string, Shape>,
  fits: (part: Shape, other: Shape) => boolean,
): { readonly unmatched: readonly Shape[]; readonly free: Shape[] } {
  const holders = new Map<string, Part>();
  const held = new Map<Part, string>();
  const give = (part: Part, digest: string) => {
    holders.set(digest, part);
    held.set(part, digest);
  };
  const indexes = [...offered.keys()];
  needing.forEach((part, index) => {
    const digest = offered.has(part[0]) ? part[0] : (indexes[index] ?? "");
    const other = offered.get(digest);
    if (other !== undefined && !holders.has(digest) && fits(part[1], other)) give(part, digest);
  });
  const augment = (start: Part): boolean => {
    const wantedBy = new Map<string, Part>();
    const asking = [start];
    for (const part of asking) {
      for (const [digest, other] of offered) {
        if (!fits(part[1], other) || wantedBy.has(digest)) continue;
        wantedBy.set(digest, part);
        const holder = holders.get(digest);
        if (holder !== undefined) {
          asking.push(holder);
          continue;
        }
        // Flip the augmenting path: each subschema takes its new match and frees its old match for its predecessor.
        for (let next: string | undefined = digest; next !== undefined;) {
          const taker: Part = wantedBy.get(next) ?? start;
          const left = held.get(taker);
          give(taker, next);
          next = left;
        }
        return true;
      }
    }
    return false;
  };
  const unmatched = needing.filter((part) => !held.has(part) && !augment(part)).map(([, shape]) => shape);
  return { unmatched, free: [...offered].flatMap(([digest, shape]) => (holders.has(digest) ? [] : shape)) };
}
