/**
 * Reads schema files and their imports. Each import becomes a separate subject, named as in Confluent's serializers: by
 * the Protobuf import path, the `$ref`, or the Avro full name.
 */
import { decodeText } from "../../../platform/base/detect-text-encoding.js";
import { listed } from "../../../platform/format/lists.js";
import { readInputFile, readInputDirectory } from "../../../platform/host/disk/read-user-file.js";
import { absolutePath, pathBeside } from "../../../platform/host/process/args-env-stdio.js";
import { SCHEMA_LIMITS, type SchemaType } from "../../../protocol/schemas/schema-format-interface.js";
import type { Problem } from "../cluster-file.js";
import { attempt, Mistake } from "../yaml.js";
import { avroNames, importsOf, jsonIds, listedAvroNames, typeOfFile } from "./imports.js";
import type { SchemaEntry, WantedReference, WantedSchema, WantedSubject } from "./desired-schemas.js";

/** Doubled because a UTF-16 file is twice as large as the text sent to the registry. */
export const SCHEMA_FILE_MAX_BYTES = 2 * SCHEMA_LIMITS.textBytes;

export interface LoadedSchemas {
  /** Contains no duplicates. */
  readonly subjects: readonly WantedSubject[];
  /** Absolute paths of the files that are named or imported. */
  readonly paths: ReadonlySet<string>;
  readonly problems: readonly Problem[];
}

export function loadSchemas(entries: readonly SchemaEntry[]): LoadedSchemas {
  const files = new SchemaFiles(entries);
  const problems = entries.flatMap((entry) => {
    const { line, subject, references } = entry;
    const mistake = attempt(() => files.add(entry, { importers: [], references }));
    return mistake instanceof Mistake ? [{ line, message: `subject ${subject}: ${mistake.message}` }] : [];
  });
  return { subjects: [...files.subjects.values()], paths: files.paths, problems };
}

/** Decodes a schema file, removing the byte-order mark and normalizing line endings to LF. */
export const schemaTextOf = (bytes: Uint8Array): string => decodeText(bytes).text.replace(/\r\n?/g, "\n");

interface Trail {
  /** The chain of importing files, starting with the direct importer. */
  readonly importers: readonly string[];
  /** The top-level entry's explicit references, which also apply to transitive imports. */
  readonly references: readonly WantedReference[];
}

/**
 * The names under which a file can be imported: its outermost Avro type, the types of a top-level Avro array, or its
 * `$id`.
 */
type Declared = { readonly [kind in "outermost" | "listed" | "id"]: readonly string[] };

const ABSOLUTE = /^([a-z][a-z\d+.-]*:|\/)/i;

class SchemaFiles {
  readonly subjects = new Map<string, WantedSubject>();
  readonly paths = new Set<string>();
  /** Caches the names that each file declares, by path. */
  readonly #declared = new Map<string, Declared>();

  constructor(private readonly entries: readonly SchemaEntry[]) {}

  /** @throws Mistake */
  add(entry: SchemaEntry, trail: Trail): void {
    const { line, subject, source } = entry;
    const before = this.subjects.get(subject)?.schema;
    const isRead = source !== null && "file" in source && before?.path === absolutePath(source.file);
    const schema = source === null || isRead ? null : this.#schemaOf(entry, source, trail);
    const known = this.subjects.get(subject);
    if (schema !== null && known?.schema != null && known.schema.text !== schema.text) {
      const both = listed([known.schema, schema].map(({ path }) => path ?? "an inline schema"));
      throw new Mistake(line, `${subject} would get two schemas, ${both}: specify a reference for the import`);
    }
    const level = entry.level ?? known?.level ?? null;
    const isImport = trail.importers.length > 0;
    this.subjects.set(subject, {
      line: isImport ? (known?.line ?? line) : line,
      subject,
      level,
      schema: known?.schema ?? schema,
    });
  }

  #schemaOf(entry: SchemaEntry, source: NonNullable<SchemaEntry["source"]>, trail: Trail): WantedSchema {
    const { line } = entry;
    const path = "file" in source ? absolutePath(source.file) : null;
    const text = "text" in source ? source.text : this.#read(line, absolutePath(source.file), trail);
    const type = entry.type ?? typeOfFile(path ?? "", text);
    if (type === null)
      throw new Mistake(
        line,
        `${path} does not end with .avsc, .proto or .json: specify its type as avro, protobuf or json`,
      );
    const importers = path === null ? [] : [path, ...trail.importers];
    const references = [...entry.references];
    const missing: string[] = [];
    const ownIds = type === "JSON" ? jsonIds(text, "all").filter((id) => ABSOLUTE.test(id)) : [];
    const imported = new Set([path]);
    for (const name of importsOf(type, text)) {
      if (references.some((reference) => reference.name === name)) continue;
      const given = trail.references.find((reference) => reference.name === name);
      const file = given === undefined && !ownIds.includes(name) ? this.#find(line, type, name, importers) : null;
      if (given !== undefined) references.push(given);
      else if (file === null) missing.push(name);
      else if (!imported.has(file)) {
        // One reference imports all Avro types in a file. A second reference would define them twice.
        if (type === "AVRO") imported.add(file);
        const subject = name.replace(/^(\.\.?\/)+/, "");
        const stated = this.entries.find((other) => other.subject === subject)?.references ?? [];
        this.add({ line, subject, level: null, source: { file }, type, references: stated }, { ...trail, importers });
        references.push({ name, subject, version: null });
      }
    }
    return { path, type, text, references, missing };
  }

  #read(line: number, path: string, { importers }: Trail): string {
    if (importers.includes(path)) {
      const circle = [path, ...importers].toReversed().join(" -> ");
      throw new Mistake(line, `a schema registry does not support circular imports: ${circle}`);
    }
    if (importers.length > SCHEMA_LIMITS.depth)
      throw new Mistake(line, `imports are nested more than ${SCHEMA_LIMITS.depth} levels deep`);
    this.paths.add(path);
    const bytes = readInputFile(path, SCHEMA_FILE_MAX_BYTES);
    if ("wrong" in bytes) throw new Mistake(line, bytes.wrong);
    return schemaTextOf(bytes);
  }

  /** @returns the path of the file that provides the import, or null if none is found */
  #find(line: number, type: SchemaType, name: string, importers: readonly string[]): string | null {
    const directories = importers.map((path) => pathBeside(path, ".."));
    const [beside] = directories;
    if (beside === undefined || /\p{Cc}/u.test(name)) return null;
    if (ABSOLUTE.test(name)) return type === "JSON" ? this.#findById(line, name, beside) : null;
    if (type === "AVRO") return this.#findAvro(line, name, beside);
    // Protobuf import paths are relative to the source root, which may be an ancestor directory.
    const roots =
      type === "JSON" ? [beside] : [...directories, ...(name.includes("/") ? directoriesAbove(beside) : [])];
    return roots.map((root) => pathBeside(root, name)).find(isFile) ?? null;
  }

  /** If several files define the type, selects the file that is named after the type. */
  #findAvro(line: number, name: string, directory: string): string | null {
    const outermost = this.#declaring(directory, "outermost", name);
    const defining = outermost.length > 0 ? outermost : this.#declaring(directory, "listed", name);
    const stems = [name, name.replace(/.*\./, "")].map((stem) => stem.toLowerCase());
    const named = defining.filter((file) => stems.includes(file.name.replace(/\.\w+$/, "").toLowerCase()));
    const [first, second] = named.length === 1 ? named : defining;
    if (second === undefined) return first?.path ?? null;
    const all = listed(defining.map((file) => file.name));
    throw new Mistake(line, `${all} define ${name}: rename the correct file to ${name}.avsc, or specify a reference`);
  }

  #findById(line: number, id: string, directory: string): string | null {
    const files = this.#declaring(directory, "id", id);
    if (files.length <= 1) return files[0]?.path ?? null;
    throw new Mistake(line, `${listed(files.map(({ name }) => name))} have the $id ${id}: specify a reference`);
  }

  #declaring(directory: string, kind: keyof Declared, name: string) {
    const entries = readInputDirectory(directory);
    const files = entries === null || "wrong" in entries ? [] : entries;
    return files.filter(
      ({ path }) => /\.(avsc|json|jsonschema)$/i.test(path) && this.#declaredIn(path)[kind].includes(name),
    );
  }

  #declaredIn(path: string): Declared {
    const known = this.#declared.get(path);
    if (known !== undefined) return known;
    const bytes = readInputFile(path, SCHEMA_FILE_MAX_BYTES);
    const text = "wrong" in bytes ? "" : schemaTextOf(bytes);
    const declared = {
      outermost: avroNames(text).defined.slice(0, 1),
      listed: listedAvroNames(text),
      id: jsonIds(text, "root"),
    };
    this.#declared.set(path, declared);
    return declared;
  }
}

function directoriesAbove(directory: string): readonly string[] {
  const parent = pathBeside(directory, "..");
  return parent === directory ? [] : [parent, ...directoriesAbove(parent)];
}

/** Also returns false if the read throws, for example because the name is too long for a path. */
function isFile(path: string): boolean {
  try {
    return !("wrong" in readInputFile(path, SCHEMA_FILE_MAX_BYTES));
  } catch {
    return false;
  }
}
