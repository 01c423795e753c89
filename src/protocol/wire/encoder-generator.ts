/** Generates the code that writes a message. See message-codec.ts. */
import { sameValue, type AnyField, type Fields } from "./field-declaration-dsl.js";
import { GeneratedCode, memberName } from "./generated-code.js";
import { byteCodec, has, isTagged, rejectNull, stringCodec, type Version } from "./string-bytes-codecs.js";
import { UnsupportedError, Writer } from "./writer.js";

/** A statement that writes the value of an expression to `w`. */
type Writing = (value: string) => string;

export function writerOf(fields: Fields, version: Version, path: string): (writer: Writer, value: unknown) => void {
  const made = new GeneratedCode();
  return made.compile(writeStruct(made, fields, version, path));
}

/** @returns the name of the generated function */
function writeStruct(made: GeneratedCode, fields: Fields, version: Version, path: string): string {
  const plain: string[] = [];
  const lossChecks: string[] = [];
  const tagged: { readonly tag: number; readonly isSet: string; readonly write: string }[] = [];
  for (const [name, field] of Object.entries(fields)) {
    const value = `v.${memberName(name)}`;
    if (!has(field, version)) {
      const mayBeLost = field.ignorable || version.lossy;
      if (!mayBeLost)
        lossChecks.push(
          `if (${value} !== undefined) ${made.value(rejectLoss)}(${value}, ${made.value(field)}, ${JSON.stringify(`${path} has no ${name}`)});`,
        );
      continue;
    }
    const write = writeField(made, field, version, `${path} ${name}`);
    if (field.tag === null || !isTagged(field, version))
      plain.push(`{ let x = ${value}; if (x === undefined) x = ${made.value(field.fallback)}; ${write("x")} }`);
    else
      tagged.push({
        tag: field.tag,
        isSet: `${value} !== undefined && !${made.value(sameValue)}(${value}, ${made.value(field)})`,
        write: write(value),
      });
  }
  return made.add("w, v", [...plain, ...lossChecks, version.flexible ? writeTags(made, tagged) : ""].join("\n"));
}

function writeTags(
  made: GeneratedCode,
  tagged: readonly { readonly tag: number; readonly isSet: string; readonly write: string }[],
): string {
  if (tagged.length === 0) return "w.uvarint(0);";
  const sorted = [...tagged].sort((a, b) => a.tag - b.tag);
  const set = sorted.map(({ tag, isSet }) => `const t${tag} = ${isSet};`);
  const writes = sorted.map(
    ({ tag, write }) => `if (t${tag}) ${made.value(writeTag)}(w, ${tag}, (w) => { ${write} });`,
  );
  return [...set, `w.uvarint(${sorted.map(({ tag }) => `(t${tag} ? 1 : 0)`).join(" + ")});`, ...writes].join("\n");
}

function writeField(made: GeneratedCode, field: AnyField, version: Version, path: string): Writing {
  const mayBeNull = field.nullSince <= version.number;
  const { kind } = field;
  switch (kind.is) {
    case "string":
    case "bytes":
    case "records": {
      const codec = made.value(
        kind.is === "string" ? stringCodec(version, mayBeNull, path) : byteCodec(version, mayBeNull, path),
      );
      return (value) => `${codec}.write(w, ${value});`;
    }
    case "array": {
      const length = (count: string) => (version.flexible ? `w.uvarint(${count} + 1);` : `w.int32(${count});`);
      const whenNull = `${made.value(rejectNull)}(${mayBeNull}, ${JSON.stringify(path)}); ${length("-1")} return;`;
      const write = writeField(made, kind.of, version, path);
      // The items may already be encoded. See `EncodedList`.
      const whenEncoded = `if (count === 0 && list.encoded !== undefined) { ${length("list.encoded.count")} w.append(list.encoded); return; }`;
      const name = made.add(
        "w, list",
        `if (list === null) { ${whenNull} } const count = list.length; ${whenEncoded} ${length("count")} for (let i = 0; i < count; i++) { const x = list[i]; ${write("x")} }`,
      );
      return (value) => `${name}(w, ${value});`;
    }
    case "struct": {
      const name = writeStruct(made, kind.fields, version, path);
      if (!mayBeNull) return (value) => `${name}(w, ${value});`;
      // The null marker, as described in decoder-generator.ts.
      const mark = (value: string) =>
        isTagged(field, version) ? `w.uvarint(${value} === null ? 0 : 1);` : `w.int8(${value} === null ? -1 : 1);`;
      return (value) => `${mark(value)} if (${value} !== null) ${name}(w, ${value});`;
    }
    case "bool":
      return (value) => `w.int8(${value} === true ? 1 : 0);`;
    default:
      return (value) => `w.${kind.is}(${value});`;
  }
}

function rejectLoss(given: unknown, field: AnyField, what: string): void {
  if (!sameValue(given, field)) throw new UnsupportedError(`${what}, and its value must not be dropped`);
}

function writeTag(writer: Writer, tag: number, write: (writer: Writer) => void): void {
  const inner = new Writer();
  write(inner);
  const encoded = inner.finish();
  writer.uvarint(tag);
  writer.uvarint(encoded.bytes);
  writer.append(encoded);
}
