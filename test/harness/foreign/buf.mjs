// Compares what the registry makes of Protobuf with what buf makes of it, for the corpus of the unit tests and for
// random schemas. BUF_SCHEMAS is their number, and BUF_SEED the first seed.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import * as fs from "node:fs";
import { createRequire } from "node:module";
import * as os from "node:os";
import * as path from "node:path";
import { fileURLToPath } from "node:url";
import { chanceFrom, randomJson, randomSchema } from "./buf-random.mjs";

const ours = createRequire(import.meta.url);
const { PROTOBUF } = ours("../../../dist/protocol/schemas/protobuf/schema-format-adapter.js");
const { builtInImport, builtInPaths } = ours("../../../dist/protocol/schemas/protobuf/built-in-imports.js");
const protobufjs = ours("protobufjs");
const theirs = createRequire(path.join(process.env.BUF, "package.json"));
const { createFileRegistry, fromBinary, fromJson, toBinary, toJson } = theirs("@bufbuild/protobuf");
const { FileDescriptorProtoSchema, FileDescriptorSetSchema } = theirs("@bufbuild/protobuf/wkt");

const corpusFolder = fileURLToPath(new URL("../../protocol/schemas/protobuf/corpus", import.meta.url));
const corpus = fs
  .readdirSync(corpusFolder)
  .map((name) => [name, fs.readFileSync(path.join(corpusFolder, name), "utf8")]);
const seeds = Array.from(
  { length: Number(process.env.BUF_SCHEMAS ?? 500) },
  (_, n) => Number(process.env.BUF_SEED ?? 1) + n,
);
const random = new Map(seeds.map((seed) => [`seed-${seed}.proto`, randomSchema(seed)]));
const sources = new Map([...corpus, ...random]);
const wellKnown = builtInPaths().filter((name) => name.startsWith("google/protobuf/"));

/** Buf brings google/protobuf itself, and is given our text of the other built-in imports. */
function compile(files) {
  const folder = fs.mkdtempSync(path.join(os.tmpdir(), "kontiki-buf-"));
  try {
    const others = builtInPaths().filter((name) => !wellKnown.includes(name));
    const all = ["all.proto", wellKnown.map((name) => `import "${name}";`).join("")];
    for (const [name, text] of [...files, ...others.map((name) => [name, builtInImport(name)]), all]) {
      fs.mkdirSync(path.dirname(path.join(folder, name)), { recursive: true });
      fs.writeFileSync(path.join(folder, name), text);
    }
    const buf = path.join(process.env.BUF, "node_modules/.bin/buf");
    const words = ["build", "--as-file-descriptor-set", "--exclude-source-info", "-o", "-"];
    const set = fromBinary(FileDescriptorSetSchema, execFileSync(buf, words, { cwd: folder, maxBuffer: 2 ** 30 }));
    return { set, files: new Map(set.file.map((file) => [file.name, file])) };
  } finally {
    fs.rmSync(folder, { recursive: true });
  }
}

const compiled = compile(sources);
const registry = createFileRegistry(compiled.set);
const base64Of = (name) =>
  Buffer.from(toBinary(FileDescriptorProtoSchema, compiled.files.get(name))).toString("base64");
const parse = (name, text, options = sources.get("options.proto")) =>
  PROTOBUF.parse({ text, imports: random.has(name) ? [{ name: "options.proto", text: options }] : [] }, "strict");
const schemas = new Map([...sources].map(([name, text]) => [name, parse(name, text)]));
const print = (name, form) => PROTOBUF.print(schemas.get(name), form);
const descriptorOf = (schema) =>
  fromBinary(FileDescriptorProtoSchema, Buffer.from(PROTOBUF.print(schema, "serialized"), "base64"));

/** All of a descriptor but its file's name, empty options, and the spelling of a float's default. */
function comparable(descriptor, dropped = []) {
  const json = JSON.stringify({ ...toJson(FileDescriptorProtoSchema, descriptor, { registry }), name: undefined });
  return JSON.parse(json, function (key, value) {
    if (dropped.includes(key) || (key === "options" && Object.keys(value).length === 0)) return undefined;
    if (key !== "defaultValue" || !/FLOAT|DOUBLE/.test(this.type) || /inf|nan/.test(value)) return value;
    return this.type === "TYPE_FLOAT" ? Math.fround(Number(value)) : Number(value);
  });
}

function check(what, names, judge) {
  const failed = [...names].flatMap((name) => {
    try {
      judge(name);
      return [];
    } catch (error) {
      return [`${name}: ${error.message.replace(/\s+/g, " ").slice(0, 700)}`];
    }
  });
  console.log(
    failed.length === 0 ? `ok: buf: ${what}` : `FAILED: buf: ${what}: ${failed.length} differ, first ${failed[0]}`,
  );
}

function messagesOf(container) {
  return (container.messages ?? container.nestedMessages).flatMap((message) => [message, ...messagesOf(message)]);
}

/** The index path as Confluent's serializers write it. */
function pathOf(message) {
  const indexes = [];
  for (let inner = message; inner !== undefined; inner = inner.parent)
    indexes.unshift((inner.parent?.proto.nestedType ?? inner.file.proto.messageType).indexOf(inner.proto));
  return Buffer.from(indexes.join() === "0" ? [0] : [indexes.length, ...indexes].map((number) => 2 * number));
}

check(`our descriptors of ${sources.size} schemas equal buf's`, sources.keys(), (name) =>
  assert.deepEqual(comparable(descriptorOf(schemas.get(name))), comparable(compiled.files.get(name))),
);

const recompiled = compile([...sources.keys()].map((name) => [name, print(name, "stored")]));
check("buf compiles the stored text to the same descriptor", sources.keys(), (name) =>
  assert.deepEqual(comparable(recompiled.files.get(name)), comparable(compiled.files.get(name))),
);

check("text and buf's descriptor give the same three forms", sources.keys(), (name) => {
  const schema = parse(name, base64Of(name), base64Of("options.proto"));
  for (const form of ["stored", "normalized", "serialized"])
    assert.equal(PROTOBUF.print(schema, form), print(name, form));
});

check("each form is printed again as it is", sources.keys(), (name) => {
  for (const form of ["stored", "normalized", "serialized"])
    assert.equal(PROTOBUF.print(parse(name, print(name, form)), form), print(name, form));
});

const normalized = createFileRegistry(
  compile([...sources.keys()].map((name) => [name, print(name, "normalized")])).set,
);
check("normalized text compiles, and each message keeps its index path", sources.keys(), (name) => {
  for (const message of messagesOf(registry.getFile(name)).filter(({ typeName }) => !/\.G\d+$/.test(typeName)))
    assert.deepEqual(pathOf(normalized.getMessage(message.typeName)), pathOf(message), message.typeName);
});

check("@bufbuild/protobuf loads our descriptors", sources.keys(), (name) =>
  createFileRegistry(descriptorOf(schemas.get(name)), (dependency) => registry.getFile(dependency)),
);

check("protobufjs parses the stored text of the random schemas", random.keys(), (name) =>
  protobufjs.parse(print(name, "stored"), { keepCase: true }),
);

check("the built-in google/protobuf has the types and fields of buf's", wellKnown, (name) => {
  const byName = (value) =>
    JSON.parse(JSON.stringify(value), (_, inner) =>
      inner?.[0]?.name ? Object.fromEntries(inner.map((item) => [item.name, item])) : inner,
    );
  const dropped = ["options", "defaultValue", "reservedRange", "reservedName", "extensionRange", "dependency"];
  const own = descriptorOf(parse(name, builtInImport(name)));
  assert.deepEqual(byName(comparable(own, dropped)), byName(comparable(compiled.files.get(name), dropped)));
});

let records = 0;
check("records are read and written as by @bufbuild/protobuf", sources.keys(), (name) => {
  const chance = chanceFrom(records);
  for (const type of messagesOf(registry.getFile(name))) {
    const codec = PROTOBUF.codec(schemas.get(name), type.typeName);
    const json = randomJson(type, chance);
    const message = fromJson(type, json, { registry });
    const head = pathOf(type);
    const shown = codec.decode(Buffer.concat([head, toBinary(type, message)]));
    assert.deepEqual(JSON.parse(shown), JSON.parse(JSON.stringify(toJson(type, message, { registry }))));
    for (const written of [codec.encode(JSON.stringify(json)), codec.encode(shown)]) {
      assert.deepEqual(written.subarray(0, head.length), head);
      assert.equal(written.length, head.length + toBinary(type, message).length, `the length of ${shown}`);
      assert.deepEqual(toJson(type, fromBinary(type, written.subarray(head.length)), { registry }), JSON.parse(shown));
    }
    records++;
  }
});
console.log(`${records} records`);
