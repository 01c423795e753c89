/** Generates the code that reads a message. See message-codec.ts. */
import type { AnyField, Fields, Kind } from "./field-declaration-dsl.js";
import { GeneratedCode, memberName } from "./generated-code.js";
import { byteCodec, has, isTagged, readNull, stringCodec, type Codec, type Version } from "./string-bytes-codecs.js";
import type { Reader } from "./reader.js";

/** An expression that reads a value from `r`, and the value's minimum encoded size, which bounds array lengths. */
interface Reading {
  readonly code: string;
  readonly minBytes: number;
  readonly heavy: boolean;
}

type NumberKind = Exclude<Kind["is"], "string" | "bytes" | "records" | "array" | "struct">;
const BYTES: { readonly [is in NumberKind]: number } = {
  bool: 1,
  int8: 1,
  int16: 2,
  uint16: 2,
  int32: 4,
  uint32: 4,
  int64: 8,
  float64: 8,
  uuid: 16,
};

export function readerOf(fields: Fields, version: Version, path: string): (reader: Reader) => unknown {
  const made = new GeneratedCode();
  return made.compile(readStruct(made, fields, version, path).name);
}

function readStruct(
  made: GeneratedCode,
  fields: Fields,
  version: Version,
  path: string,
): Reading & { readonly name: string } {
  const members: string[] = []; // in declaration order, so that objects have the same shape in all versions
  const tags: string[] = [];
  let minBytes = 0;
  for (const [name, field] of Object.entries(fields)) {
    const reading = has(field, version) ? readField(made, field, version, `${path} ${name}`) : null;
    if (reading !== null && !isTagged(field, version)) {
      members.push(`${memberName(name)}: ${reading.code}`);
      minBytes += reading.minBytes;
      continue;
    }
    members.push(`${memberName(name)}: ${made.value(field.fallback)}`);
    if (reading !== null) tags.push(`case ${field.tag ?? 0}: v.${name} = ${reading.code}; return true;`);
  }
  const readTagged = `const tags = r.uvarint(); if (tags !== 0) ${made.value(readTags)}(r, tags, (tag) => { switch (tag) { ${tags.join(" ")} default: return false; } });`;
  const name = made.add("r", `const v = { ${members.join(", ")} }; ${version.flexible ? readTagged : ""} return v;`);
  return { name, code: `${name}(r)`, minBytes: minBytes + (version.flexible ? 1 : 0), heavy: true };
}

function readField(made: GeneratedCode, field: AnyField, version: Version, path: string): Reading {
  const mayBeNull = field.nullSince <= version.number;
  const { kind } = field;
  switch (kind.is) {
    case "string":
      return readBy(made, stringCodec(version, mayBeNull, path));
    case "bytes":
    case "records":
      return readBy(made, byteCodec(version, mayBeNull, path));
    case "array":
      return readArray(made, readField(made, kind.of, version, path), {
        flexible: version.flexible,
        whenNull: `${made.value(readNull)}(${mayBeNull}, ${JSON.stringify(path)})`,
      });
    case "struct": {
      const inner = readStruct(made, kind.fields, version, path);
      // A nullable struct has a marker before it: -1 or 1 as int8, in a tagged field 0 or 1 as uvarint.
      return mayBeNull
        ? {
            code: `(${isTagged(field, version) ? "r.uvarint() === 0" : "r.int8() < 0"} ? null : ${inner.code})`,
            minBytes: 1,
            heavy: true,
          }
        : inner;
    }
    case "bool":
      return { code: "r.int8() !== 0", minBytes: 1, heavy: false };
    default:
      return { code: `r.${kind.is}()`, minBytes: BYTES[kind.is], heavy: false };
  }
}

function readArray(
  made: GeneratedCode,
  of: Reading,
  { flexible, whenNull }: { readonly flexible: boolean; readonly whenNull: string },
): Reading {
  const count = flexible ? "r.uvarint() - 1" : "r.int32()";
  const loop = `const list = []; for (let i = 0; i < count; i++) list.push(${of.code}); return list;`;
  const name = made.add(
    "r",
    `const count = ${count}; if (count < 0) return ${whenNull}; r.checkCount(count, ${of.minBytes}, ${of.heavy}); ${loop}`,
  );
  return { code: `${name}(r)`, minBytes: flexible ? 1 : 4, heavy: true };
}

function readBy(made: GeneratedCode, codec: Codec): Reading {
  return { code: `${made.value(codec)}.read(r)`, minBytes: codec.minBytes, heavy: true };
}

/** @param read reads and stores a tag's value, or returns false if the tag is unknown */
export function readTags(reader: Reader, count: number, read: (tag: number) => boolean): void {
  reader.checkCount(count, 2, true);
  for (let i = 0; i < count; i++) {
    const tag = reader.uvarint();
    const bytes = reader.uvarint();
    if (!read(tag)) reader.take(bytes); // as in Kafka, the size of a known tag is not checked
  }
}
