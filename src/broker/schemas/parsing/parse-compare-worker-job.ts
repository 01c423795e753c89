/** Parses, prints and compares schemas on a worker thread. */
import { createHash } from "node:crypto";
import { errorMessage, isErrorNamed } from "../../../platform/base/cross-realm-type-checks.js";
import type { Job } from "../../../platform/world/world.js";
import type {
  Incompatibility,
  SchemaForm,
  SchemaFormat,
  SchemaSource,
  SchemaType,
} from "../../../protocol/schemas/schema-format-interface.js";
import { pack, unpack } from "./thread-message-encoding.js";

export const SCHEMA_JOB = "schema";

/** SHA-256 hashes of the printed forms. Equivalent schema texts have equal hashes. */
export interface Fingerprints {
  readonly stored: string;
  readonly normalized: string;
  /** Covers the normalized form with its references inlined. Null if the schema has no such form. */
  readonly resolved: string | null;
  /** Equals `stored`, unless the text declares Protobuf map entries on which message indexes depend. */
  readonly folded: string;
}

export interface Printed {
  readonly fingerprints: Fingerprints;
  /** The schema in the requested form, or empty if no form was requested. */
  readonly text: string;
  /** The strict parser's error, if strict parsing was requested and failed. */
  readonly flaw: string | null;
}

export interface Compared {
  /** Why the new schema cannot read the old one's data, and the reverse. */
  readonly backward: readonly Incompatibility[];
  readonly forward: readonly Incompatibility[];
}

export interface PrintQuestion {
  readonly ask: "print";
  readonly type: SchemaType;
  readonly source: SchemaSource;
  readonly form: SchemaForm | "resolved" | null;
  readonly how: "strict" | "lenient";
  /** The subject's latest version, whose flaws are tolerated. */
  readonly earlier?: SchemaSource;
}

export interface CompareQuestion {
  readonly ask: "compare";
  readonly type: SchemaType;
  readonly source: SchemaSource;
  readonly old: SchemaSource;
  readonly backward: boolean;
  readonly forward: boolean;
}

export type JobResult<Value> = { readonly value: Value } | { readonly invalid: string };

const MESSAGE_CHARS = 2_000;

export function schemaJobOf(formatOf: (type: SchemaType) => SchemaFormat): Job {
  return (input) => {
    // The cast is safe, because all requests come from schema-parser.ts.
    const question = unpack(input) as PrintQuestion | CompareQuestion;
    let result: JobResult<Printed | Compared>;
    try {
      const format = formatOf(question.type);
      result = { value: question.ask === "print" ? print(format, question) : compare(format, question) };
    } catch (error) {
      result = { invalid: reasonOf(error) };
    }
    return pack(result);
  };
}

function print(format: SchemaFormat, { source, form, how, earlier }: PrintQuestion): Printed {
  let [schema, flaw]: [unknown, string | null] = [null, null];
  try {
    schema = format.parse(source, how, earlier);
  } catch (error) {
    if (how === "lenient") throw error;
    // The schema may already exist, registered by a less strict registry.
    flaw = reasonOf(error);
    schema = format.parse(source, "lenient");
  }
  const forms = { stored: format.print(schema, "stored"), normalized: format.print(schema, "normalized") };
  const inlined = format.inlineReferences?.(schema);
  const [stored, normalized] = [sha256(forms.stored), sha256(forms.normalized)];
  const resolved = inlined === schema ? normalized : resolvedFingerprint(format, inlined);
  const foldedText = format.printFolded?.(schema);
  const folded = foldedText === undefined ? stored : sha256(foldedText);
  const textIn = (wanted: SchemaForm | "resolved") => {
    if (wanted === "resolved") return format.print(inlined ?? schema, "stored");
    return wanted === "serialized" ? format.print(schema, wanted) : forms[wanted];
  };
  return { fingerprints: { stored, normalized, resolved, folded }, text: form === null ? "" : textIn(form), flaw };
}

/** A valid schema can be nested too deeply once its references are inlined. */
function resolvedFingerprint(format: SchemaFormat, inlined: unknown): string | null {
  try {
    return inlined === undefined ? null : sha256(format.print(inlined, "normalized"));
  } catch (error) {
    if (isErrorNamed(error, "SchemaError")) return null;
    throw error;
  }
}

function compare(format: SchemaFormat, question: CompareQuestion): Compared {
  const [next, old] = [format.parse(question.source, "lenient"), format.parse(question.old, "lenient")];
  const short = (all: readonly Incompatibility[]) =>
    all.map(({ kind, path, message }) => ({ kind, path: cut(path), message: cut(message) }));
  return {
    backward: question.backward ? short(format.incompatibilities(next, old)) : [],
    forward: question.forward ? short(format.incompatibilities(old, next)) : [],
  };
}

/** Any other error is a bug in the format's implementation, and fails the job. */
function reasonOf(error: unknown): string {
  if (isErrorNamed(error, "SchemaError")) return cut(errorMessage(error));
  if (isErrorNamed(error, "RangeError")) return `it is nested too deeply or too large (${errorMessage(error)})`;
  throw error;
}

function cut(text: string): string {
  return text.length <= MESSAGE_CHARS ? text : `${text.slice(0, MESSAGE_CHARS)}…`;
}

export function sha256(text: string): string {
  return createHash("sha256").update(text).digest("base64");
}
