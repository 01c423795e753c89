/** Avro's schema resolution rules. The results, kinds and paths match Java's `SchemaCompatibility`. */

import { type Incompatibility, SCHEMA_LIMITS } from "../schema-format-interface.js";
import {
  type AvroType,
  describeType,
  type EnumType,
  type Field,
  isNamed,
  type NamedType,
  type RecordType,
  type UnionType,
} from "./types.js";

/**
 * Limits per comparison. Named references can nest types deeper than the schema text, and unions multiply the pairs to
 * compare.
 */
const MAX_DEPTH = 3 * SCHEMA_LIMITS.depth;
const MAX_STEPS = 2_000_000;
/**
 * In unions up to this size, every branch is tried as in Java, where even differently named branches can affect the
 * result.
 */
const SMALL_UNION_BRANCHES = 32;
const SYMBOLS_SHOWN = 10;
const MESSAGE_MAX_CHARACTERS = 2_000;

/** The writer types that can be promoted to each reader type. */
const PROMOTIONS: { readonly [reader in AvroType["kind"]]?: readonly AvroType["kind"][] } = {
  long: ["int"],
  float: ["int", "long"],
  double: ["int", "long", "float"],
  bytes: ["string"],
  string: ["bytes"],
};

type Findings = readonly Incompatibility[];

interface SchemaLocation {
  readonly path: string;
  /** For messages: "field 'id' of shop.Order". */
  readonly subject: string;
  readonly depth: number;
}

/** Thrown to abort a comparison that is ambiguous or too complex. */
class Undecidable extends Error {
  constructor(readonly finding: Incompatibility) {
    super(finding.message);
  }
}

export function avroIncompatibilities(reader: AvroType, writer: AvroType): Findings {
  try {
    return new Comparison().compare(reader, writer, { path: "", subject: "top-level type", depth: 0 });
  } catch (error) {
    if (error instanceof Undecidable) return [error.finding];
    throw error;
  }
}

class Comparison {
  /** Each pair is compared once, so a type that is used twice is reported with the path of its first use. */
  readonly #results = new Map<AvroType, Map<AvroType, Findings>>();
  readonly #namedBranches = new Map<UnionType, ReadonlyMap<string, readonly AvroType[]>>();
  #steps = 0;

  compare(reader: AvroType, writer: AvroType, location: SchemaLocation): Findings {
    this.#spend(1, location);
    return this.#once(reader, writer, () => this.#compare(reader, writer, location));
  }

  #once(reader: AvroType, writer: AvroType, compare: () => Findings): Findings {
    const results = this.#results.get(reader) ?? new Map<AvroType, Findings>();
    const known = results.get(writer);
    if (known !== undefined) return known;
    // For recursive types, a pair is assumed to be compatible while its own comparison is in progress.
    this.#results.set(reader, results.set(writer, []));
    const findings = compare().slice(0, SCHEMA_LIMITS.differences);
    results.set(writer, findings);
    return findings;
  }

  #compare(reader: AvroType, writer: AvroType, location: SchemaLocation): Findings {
    if (writer.kind === "union") {
      return writer.branches.flatMap((branch, index) =>
        reader.kind === "union"
          ? this.#findBranch(reader, branch, inside(location, index))
          : this.compare(reader, branch, inside(location, index)),
      );
    }
    if (reader.kind === "union") return this.#findBranch(reader, writer, location);
    if (reader.kind !== writer.kind) {
      if (PROMOTIONS[reader.kind]?.includes(writer.kind) === true) return [];
      const types = `${describeType(reader)} in the reader's schema, which cannot read ${describeType(writer)}`;
      return [finding("TYPE_MISMATCH", location, `is ${types} of the writer's schema`)];
    }
    if ("element" in reader && "element" in writer)
      return this.compare(
        reader.element,
        writer.element,
        inside(location, reader.kind === "array" ? "items" : "values"),
      );
    if (!isNamed(reader) || !isNamed(writer)) return [];
    this.#spend(reader.aliases.length, location);
    return [...compareNames(reader, writer, location), ...this.#compareBodies(reader, writer, location)];
  }

  #compareBodies(reader: NamedType, writer: NamedType, location: SchemaLocation): Findings {
    if (reader.kind === "record" && writer.kind === "record") {
      return [...reader.fields.values()].flatMap((field, index) => {
        const subject = `field '${field.name}' of ${reader.name.full}`;
        return this.#compareField(field, writer, { ...location, path: `${location.path}/fields/${index}`, subject });
      });
    }
    if (reader.kind === "enum" && writer.kind === "enum") {
      this.#spend(writer.symbols.length, location);
      return compareSymbols(reader, writer, location);
    }
    if (reader.kind !== "fixed" || writer.kind !== "fixed" || reader.size === writer.size) return [];
    const sizes = `has ${reader.size} bytes in the reader's schema and ${writer.size} in the writer's schema`;
    return [finding("FIXED_SIZE_MISMATCH", inside(location, "size"), sizes)];
  }

  #compareField(field: Field, writer: RecordType, location: SchemaLocation): Findings {
    this.#spend(1 + field.aliases.length, location);
    const [written, other] = [field.name, ...field.aliases].flatMap((name) => writer.fields.get(name) ?? []);
    if (written !== undefined && other !== undefined) {
      const both = `as '${written.name}' and by its alias '${other.name}'; remove that alias`;
      throw new Undecidable(
        finding(
          "AMBIGUOUS_FIELD",
          location,
          `in the reader's schema matches two fields in the writer's schema: ${both}`,
        ),
      );
    }
    if (written !== undefined) return this.compare(field.type, written.type, inside(location, "type"));
    if (field.default !== undefined) return [];
    const missing = "in the reader's schema has no default value and is missing in the writer's schema";
    if (field.type.kind !== "enum" || field.type.default === undefined)
      return [finding("READER_FIELD_MISSING_DEFAULT_VALUE", location, missing)];
    // Java compares such an enum with the writer's record, and therefore reports TYPE_MISMATCH.
    return this.#once(field.type, writer, () => [
      finding(
        "TYPE_MISMATCH",
        inside(location, "type"),
        `${missing}; the default of its enum is only for unknown symbols`,
      ),
    ]);
  }

  /**
   * Finds a branch that can read `writer`. As in Java, the path restarts inside a branch. Unlike Java, the message
   * includes the mismatch found there.
   */
  #findBranch(reader: UnionType, writer: AvroType, location: SchemaLocation): Findings {
    let cause = "";
    const isSmall = reader.branches.length <= SMALL_UNION_BRANCHES;
    for (const branch of isSmall ? reader.branches : this.#candidates(reader, writer)) {
      const [first] = this.compare(branch, writer, { ...location, path: "", depth: location.depth + 1 });
      if (first === undefined) return [];
      if (branch.kind === writer.kind && first.path !== "/name")
        cause ||= `. ${first.message.slice(first.message.lastIndexOf(". The ") + 1).trim()}`;
    }
    const lack = `in the reader's schema has no branch that can read ${describeType(writer)} of the writer's schema`;
    return [finding("MISSING_UNION_BRANCH", location, lack + cause)];
  }

  /** Only branches of the same name can read a named type. Looking them up keeps large unions cheap. */
  #candidates(union: UnionType, writer: AvroType): readonly AvroType[] {
    const index = this.#namedBranches.get(union) ?? indexBranches(union);
    this.#namedBranches.set(union, index);
    const keys = isNamed(writer) ? [`name ${writer.name.simple}`, `alias ${writer.name.full}`] : ["unnamed"];
    return keys.flatMap((key) => index.get(key) ?? []);
  }

  #spend(steps: number, location: SchemaLocation): void {
    this.#steps += steps;
    if (this.#steps <= MAX_STEPS && location.depth <= MAX_DEPTH) return;
    const limit =
      location.depth > MAX_DEPTH ? `is more than ${MAX_DEPTH} types deep` : `takes more than ${MAX_STEPS} steps`;
    const message = `The comparison of the reader's schema with the writer's schema ${limit}`;
    throw new Undecidable({ kind: "TOO_COMPLEX", path: "/", message });
  }
}

function indexBranches(union: UnionType): ReadonlyMap<string, readonly AvroType[]> {
  const index = new Map<string, AvroType[]>();
  for (const branch of union.branches) {
    const keys = isNamed(branch)
      ? [`name ${branch.name.simple}`, ...branch.aliases.map((alias) => `alias ${alias.full}`)]
      : ["unnamed"];
    for (const key of keys) {
      const branches = index.get(key) ?? [];
      branches.push(branch);
      index.set(key, branches);
    }
  }
  return index;
}

/** Namespaces are ignored, except when matching an alias. */
function compareNames(reader: NamedType, writer: NamedType, location: SchemaLocation): Findings {
  if (reader.name.simple === writer.name.simple || reader.aliases.some(({ full }) => full === writer.name.full))
    return [];
  const names = `is ${describeType(reader)} in the reader's schema and ${writer.name.full} in the writer's schema`;
  return [finding("NAME_MISMATCH", inside(location, "name"), `${names}, and has no alias of that name`)];
}

function compareSymbols(reader: EnumType, writer: EnumType, location: SchemaLocation): Findings {
  if (reader.default !== undefined && reader.ordinals.has(reader.default)) return [];
  const missing = writer.symbols.filter((symbol) => !reader.ordinals.has(symbol));
  if (missing.length === 0) return [];
  const symbols = missing.slice(0, SYMBOLS_SHOWN).join(", ") + (missing.length > SYMBOLS_SHOWN ? ", …" : "");
  const lack = `is ${describeType(reader)}, which in the reader's schema has no default and lacks symbols`;
  return [finding("MISSING_ENUM_SYMBOLS", inside(location, "symbols"), `${lack} of the writer's schema: ${symbols}`)];
}

function inside(location: SchemaLocation, step: string | number): SchemaLocation {
  return { path: `${location.path}/${step}`, subject: location.subject, depth: location.depth + 1 };
}

function finding(kind: string, location: SchemaLocation, predicate: string): Incompatibility {
  const message = `The ${location.subject} ${predicate}`.slice(0, MESSAGE_MAX_CHARACTERS);
  return { kind, path: location.path === "" ? "/" : location.path, message };
}
