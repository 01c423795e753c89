/**
 * Checks whether a reader's schema can read a writer's data, reporting the differences that Confluent's registry
 * rejects. Messages are matched by name and fields by number. Field names and enum values are ignored.
 */

import { groupBy } from "../../../platform/base/group-by.js";
import { SCHEMA_LIMITS, type Incompatibility } from "../schema-format-interface.js";
import { allMessages, mapOf, writtenLabel } from "./model.js";
import type { Container, Field, FieldType, Message, ProtoFile } from "./model.js";

export function incompatibilities(reader: ProtoFile, writer: ProtoFile): Incompatibility[] {
  return new Comparison({ reader, writer }).run();
}

interface Pair<T> {
  readonly reader: T;
  readonly writer: T;
}

/** Scalar types in the same class share a wire encoding and are interchangeable. */
const SCALAR_CLASSES: readonly (readonly FieldType[])[] = [
  ["int32", "int64", "uint32", "uint64", "bool", "enum"],
  ["sint32", "sint64"],
  ["string", "bytes"],
  ["fixed32", "sfixed32"],
  ["fixed64", "sfixed64"],
  ["float"],
  ["double"],
];

class Comparison {
  readonly #files: Pair<ProtoFile>;
  readonly #found: Incompatibility[] = [];
  /** The messages of the two files themselves, which are compared where they are declared. */
  readonly #own: ReadonlySet<Message>;
  /** A work list of the imported messages that fields reference. Recursion is avoided because chains can be long. */
  readonly #imported = new Map<string, Pair<Message> & { readonly path: string; readonly field: string }>();

  constructor(files: Pair<ProtoFile>) {
    this.#files = files;
    this.#own = new Set([...allMessages(files.reader), ...allMessages(files.writer)]);
  }

  run(): Incompatibility[] {
    const { reader, writer } = this.#files;
    if (reader.package !== writer.package)
      this.#add("PACKAGE_CHANGED", "#/", `The package ${is(`"${reader.package}"`, `"${writer.package}"`)}`);
    this.#declarations(this.#files, "#");
    for (const pair of this.#imported.values()) {
      const before = this.#found.length;
      this.#message(pair, `#/${pair.writer.fullName}`);
      if (this.#found.length === before) continue;
      const reason = `has the type ${pair.writer.fullName}, which the reader's schema imports in an incompatible form`;
      this.#add("FIELD_NAMED_TYPE_CHANGED", pair.path, `The field ${pair.field} ${reason}`);
    }
    return this.#found;
  }

  #declarations({ reader, writer }: Pair<Container>, parent: string): void {
    const byName = new Map(reader.messages.map((message) => [message.name, message]));
    for (const written of writer.messages.filter(({ isMapEntry }) => !isMapEntry)) {
      const path = `${parent}/${written.name}`;
      const read = byName.get(written.name);
      if (read === undefined) {
        this.#add("MESSAGE_REMOVED", path, `The message ${written.fullName} ${ONLY_WRITER}`);
        continue;
      }
      this.#message({ reader: read, writer: written }, path);
      this.#declarations({ reader: read, writer: written }, path);
    }
  }

  #message({ reader, writer }: Pair<Message>, parent: string): void {
    const oneofs = new Set(reader.oneofs.map(({ name }) => name));
    for (const written of writer.fields) {
      const read = reader.fieldsByNumber.get(written.number);
      const oneof = written.oneof !== null && oneofs.has(written.oneof.name) ? written.oneof.name : null;
      const path = `${parent}/${oneof === null ? "" : `${oneof}/`}${written.number}`;
      const name = nameOf(written);
      if (oneof !== null && read?.oneof?.name !== oneof)
        this.#add("ONEOF_FIELD_REMOVED", path, `The field ${name} of the oneof ${oneof} ${ONLY_WRITER}`);
      if (read !== undefined) this.#field({ reader: read, writer: written }, path, name);
      else if (written.label === "required")
        this.#add("REQUIRED_FIELD_REMOVED", path, `The required field ${name} ${ONLY_WRITER}`);
    }
    for (const read of reader.fields) {
      if (read.label !== "required" || writer.fieldsByNumber.has(read.number)) continue;
      this.#add(
        "REQUIRED_FIELD_ADDED",
        `${parent}/${read.number}`,
        `The required field ${nameOf(read)} ${ONLY_READER}`,
      );
    }
    this.#oneofs({ reader, writer }, parent);
  }

  /** Reports fields that moved into a oneof: if the writer sets two of them, the reader keeps only one. */
  #oneofs({ reader, writer }: Pair<Message>, parent: string): void {
    for (const [oneof, members] of groupBy(reader.fields, (field) => field.oneof)) {
      if (oneof === null) continue;
      const written = members.flatMap(({ number }) => writer.fieldsByNumber.get(number) ?? []);
      const moved = written.filter((field) => field.oneof === null).map(nameOf);
      const path = `${parent}/${oneof.name}`;
      const where = `in the oneof ${oneof.name} in the reader's schema, but outside any oneof in the writer's schema`;
      if (moved.length > 1)
        this.#add("MULTIPLE_FIELDS_MOVED_TO_ONEOF", path, `The fields ${moved[0]} and ${moved[1]} are ${where}`);
      else if (moved.length === 1 && written.length > 1)
        this.#add(
          "FIELD_MOVED_TO_EXISTING_ONEOF",
          path,
          `The field ${moved[0]} is grouped with existing fields ${where}`,
        );
    }
  }

  #field({ reader, writer }: Pair<Field>, path: string, name: string): void {
    const [readMap, writtenMap] = [mapOf(reader), mapOf(writer)];
    const types = `The field ${name} ${is(typeOf(reader), typeOf(writer))}`;
    if (kindOf(reader) !== kindOf(writer)) this.#add("FIELD_KIND_CHANGED", path, types);
    else if (readMap !== null && writtenMap !== null) {
      this.#field({ reader: readMap.key, writer: writtenMap.key }, path, `${name}, in its keys,`);
      this.#field({ reader: readMap.value, writer: writtenMap.value }, path, `${name}, in its values,`);
    } else if (kindOf(reader) !== "scalar") {
      if (localTypeName(reader) !== localTypeName(writer)) this.#add("FIELD_NAMED_TYPE_CHANGED", path, types);
      else if (reader.message !== null && writer.message !== null) {
        const key = `${reader.typeName} ${writer.typeName}`;
        if (this.#imported.has(key) || (this.#own.has(reader.message) && this.#own.has(writer.message))) return;
        this.#imported.set(key, { reader: reader.message, writer: writer.message, path, field: name });
      }
    } else if (classOf(reader) !== classOf(writer)) this.#add("FIELD_SCALAR_KIND_CHANGED", path, types);
    else if (classOf(reader)?.includes("string") === false && hasOtherLabel({ reader, writer }))
      this.#add("FIELD_NUMERIC_LABEL_CHANGED", path, `The field ${name} ${is(reader.label, writer.label)}`);
  }

  #add(kind: string, path: string, message: string): void {
    if (this.#found.length < SCHEMA_LIMITS.differences) this.#found.push({ kind, path, message });
  }
}

const ONLY_WRITER = "is in the writer's schema, and not in the reader's schema";
const ONLY_READER = "is in the reader's schema, and not in the writer's schema";

function is(read: string, written: string): string {
  return `is ${read} in the reader's schema, and ${written} in the writer's schema`;
}

/**
 * Confluent's registry compares labels only if both are explicit. This also reports a repeated field that became
 * unlabeled, because such a reader loses a packed list.
 */
function hasOtherLabel({ reader, writer }: Pair<Field>): boolean {
  if (reader.label === writer.label) return false;
  return writer.label === "repeated" || (writtenLabel(reader) !== null && writtenLabel(writer) !== null);
}

/** Omits the package, because a message may move to another file. It is then compared by its fields. */
function localTypeName({ message, typeName }: Field): string {
  return message?.localName ?? typeName;
}

function kindOf(field: Field): "map" | "scalar" | "message" | "group" {
  if (mapOf(field) !== null) return "map";
  return classOf(field) !== undefined ? "scalar" : field.type === "group" ? "group" : "message";
}

function classOf({ type }: Field): readonly FieldType[] | undefined {
  return SCALAR_CLASSES.find((types) => type !== null && types.includes(type));
}

function nameOf({ fullName, number }: Field): string {
  return `${fullName} (${number})`;
}

function typeOf(field: Field): string {
  if (mapOf(field) !== null) return "a map";
  return `${field.type === "group" ? "the group " : ""}${field.typeName.replace(/^\./, "") || field.type}`;
}
