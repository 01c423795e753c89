/** Reads a schema and all that it imports, each as text or as a descriptor, and links them. */

import { assert } from "../../../platform/base/assert.js";
import { lazy } from "../../../platform/base/lazy-package-loader.js";
import { SCHEMA_LIMITS, SchemaError, type SchemaSource } from "../schema-format-interface.js";
import { builtInImport, builtInPaths } from "./built-in-imports.js";
import { linkFile } from "./link.js";
import type { Import, Message, ProtoFile } from "./model.js";
import { readDescriptor } from "./read-descriptor.js";
import { readText } from "./parse-proto-source.js";
import { Symbols } from "./symbols.js";

export interface ProtobufSchema {
  readonly file: ProtoFile;
  /** The imports that are schema references or built in. Unknown imports are tolerated unless their types are used. */
  readonly knownImports: readonly Import[];
  readonly symbols: Symbols;
  readonly publicImports: readonly ProtobufSchema[];
  /** This file and its transitive public imports. */
  readonly exported: ReadonlySet<ProtoFile>;
}

export function loadSchema(source: SchemaSource, how: "strict" | "lenient"): ProtobufSchema {
  if (source.text.trim() === "") throw new SchemaError("Invalid Protobuf: the schema is empty");
  if (source.imports.length > SCHEMA_LIMITS.imports)
    throw new SchemaError(`A schema can reference at most ${SCHEMA_LIMITS.imports} other schemas`);
  const texts = new Map(source.imports.map(({ name, text }) => [name, text]));
  const symbols = new Symbols();
  const loaded = new Map<string, ProtobufSchema | "loading">();

  // The imports are listed in dependency order, so loading them in that order avoids deep recursion.
  for (const { name } of source.imports) loadImport(name);
  return load(source.text, how);

  function load(text: string, rigour: "strict" | "lenient"): ProtobufSchema {
    const file = read(text);
    const visible = new Set([file]);
    const exported = new Set([file]);
    const knownImports: Import[] = [];
    const publicImports: ProtobufSchema[] = [];
    const missing: string[] = [];
    for (const wanted of new Map(file.imports.map((found) => [found.path, found])).values()) {
      const imported = loadImport(wanted.path);
      if (imported === null) missing.push(wanted.path);
      else knownImports.push(wanted);
      if (imported !== null && wanted.kind === "public") publicImports.push(imported);
      for (const other of imported?.exported ?? []) {
        visible.add(other);
        if (wanted.kind === "public") exported.add(other);
      }
    }
    linkFile(file, { symbols, isVisible: (other) => visible.has(other), missing, how: rigour, optionsType });
    return { file, knownImports, symbols, publicImports, exported };
  }

  function loadImport(path: string): ProtobufSchema | null {
    const known = loaded.get(path);
    if (known === "loading") throw new SchemaError(`Invalid Protobuf: ${path} imports itself`);
    if (known !== undefined) return known;
    const text = texts.get(path) ?? builtInImport(path);
    if (text === undefined) return null;
    loaded.set(path, "loading");
    try {
      const imported = load(text, "lenient");
      loaded.set(path, imported);
      return imported;
    } catch (error) {
      if (!(error instanceof SchemaError) || error instanceof ImportError) throw error;
      throw new ImportError(`In the import ${path}: ${error.message}`);
    }
  }
}

/** Already names the invalid import, so the files that import it pass the error on unchanged. */
class ImportError extends SchemaError {}

/** Text with any declaration in it has a semicolon or a brace, and so is never base64. */
function read(text: string): ProtoFile {
  const trimmed = text.trim();
  if (!/^[A-Za-z0-9+/]+={0,2}$/.test(trimmed) || trimmed.startsWith("//")) return readText(text);
  try {
    return readDescriptor(Buffer.from(trimmed, "base64"));
  } catch (error) {
    if (!(error instanceof SchemaError)) throw error;
    throw new SchemaError(`Invalid Protobuf descriptor: ${error.message}`);
  }
}

/** Resolves the type URL of an Any in the schema and its imports, and then among the built-in types. */
export function messageOfUrl(url: string, symbols: Symbols): Message | null {
  const name = url.slice(url.lastIndexOf("/") + 1);
  const found = symbols.get(name) ?? allBuiltIns().symbols.get(name);
  return found?.kind === "message" ? found.message : null;
}

const allBuiltIns = lazy(() => {
  const lines = builtInPaths().map((path) => `import "${path}";`);
  return loadSchema({ text: lines.join("\n"), imports: [] }, "strict");
});

/** Parsed when the first option is encountered. It is never modified, so all schemas share it. */
const descriptorProto = lazy(() =>
  loadSchema({ text: 'import "google/protobuf/descriptor.proto";', imports: [] }, "strict"),
);

function optionsType(name: string): Message {
  const found = descriptorProto().symbols.get(`google.protobuf.${name}`);
  assert(found?.kind === "message", "descriptor.proto declares the options of every kind of declaration");
  return found.message;
}
