/**
 * Each client registers the schemas of files/ and writes records; then each reads what all have written. `kontiki` is
 * one of them. Three nodes, and each client at another one's registry.
 *
 * A client is a program that gets a job as JSON, and prints a list: for each write "written" or the registry's HTTP
 * status, then for each read the values of its records.
 *
 *   node main.mjs CLIENT=PLACE...     as schemas.sh has found them
 */
import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { freeRow, Nodes, until } from "../nodes.mjs";

const here = (file) => join(import.meta.dirname, file);
const MAIN = resolve(import.meta.dirname, "../../../../dist/main.js");
const FILES = here("files");
const COMMANDS = {
  kafkajs: (place) => [process.execPath, here("kafkajs.mjs"), place],
  "confluent-js": (place) => [process.execPath, here("confluent-js.mjs"), place],
  python: (place) => [place, here("serializers.py")],
  "franz-go": (place) => [place],
};
const HAS_HEADERS = ["confluent-js", "python"];

/** Two versions with a reference, and one that is refused. */
function orders(name, type, ending, referenceName) {
  const references = [{ name: referenceName, subject: `customer.${ending}`, version: 1 }];
  const value = { id: 1_234_567_890_123, customer: { name: "Åse" } };
  const write = (version, more) => ({ file: `order-${version}.${ending}`, references, value: { ...value, ...more } });
  return {
    name,
    type,
    message: "shop.Order",
    writes: [write(1), write(2, { note: "fragile" })],
    refused: write("bad", { id: undefined }),
  };
}

const VISIT = { at: "2026-01-02T03:04:05Z", door: { name: "north" }, tags: { rain: "yes" }, guide: "Bo" };
const ORDERS = [
  orders("avro", "AVRO", "avsc", "shop.Customer"),
  orders("protobuf", "PROTOBUF", "proto", "customer.proto"),
  orders("json", "JSON", "json", "customer.json"),
];
const CASES = [
  ...ORDERS,
  {
    name: "built-in",
    type: "PROTOBUF",
    message: "shop.Visit",
    writes: [{ file: "visit.proto", references: [], value: VISIT }],
  },
  ...ORDERS.map(({ name, type, message, writes }) => ({ name: `${name}-guid`, type, message, writes, inHeader: true })),
];

/** kafkajs' client has no built-in imports. Only Confluent's clients know headers, and Kontiki reads them. */
const knows = (client, { name, inHeader }) =>
  inHeader ? HAS_HEADERS.includes(client) : name !== "built-in" || client !== "kafkajs";

/** kafkajs' client leaves the index path out of Protobuf records, so the other clients take them for damaged. */
const canRead = (client, { writer, ...one }) =>
  client === "kontiki" ||
  (knows(client, one) && (writer !== "kafkajs" || one.type !== "PROTOBUF" || client === "kafkajs"));

const places = new Map(process.argv.slice(2).map((word) => word.split(/=(.*)/s, 2)));
const clients = [...places.keys()];
const topicsOf = (writer) =>
  CASES.filter((one) => knows(writer, one)).map((one) => ({ ...one, writer, topic: `${writer}-${one.name}` }));
const topics = [...clients, "kontiki"].flatMap(topicsOf);

const folder = mkdtempSync(join(tmpdir(), "kontiki-schemas-"));
const firstPort = await freeRow(3);
const nodes = await Nodes.start(join(folder, "nodes"), 3, (id) => ({
  "kontiki.schemas.listener": `127.0.0.1:${firstPort + id - 1}`,
  "group.initial.rebalance.delay.ms": 0,
}));
const brokers = nodes.brokers.join(",");
const registryOf = (client) => `http://127.0.0.1:${firstPort + (Math.max(0, clients.indexOf(client)) % 3)}`;

function run([command, ...words], input = "") {
  const { status, stdout, stderr } = spawnSync(command, words, { input, encoding: "utf8", timeout: 90_000 });
  assert.equal(status, 0, `${words.join(" ")}: ${stderr.slice(-800)}`);
  return stdout;
}

const kontiki = (words, input) => run([process.execPath, MAIN, ...words, "--bootstrap", brokers], input);

function ask(client, { writes = [], reads = [] }) {
  const job = { registry: registryOf(client), brokers, files: FILES, descriptors: folder, writes, reads };
  return JSON.parse(run(COMMANDS[client](places.get(client)), JSON.stringify(job)));
}

async function rest(path, body) {
  const post = body && { method: "POST", headers: { "content-type": "application/json" }, body: JSON.stringify(body) };
  const response = await fetch(registryOf("kontiki") + path, post);
  assert.equal(response.status, 200, path);
  return response.json();
}

async function check(name, body) {
  try {
    await body();
    console.log(`ok: schemas: ${name}`);
    return true;
  } catch (error) {
    console.log(`FAILED: schemas: ${name}: ${error.message.replace(/\s+/g, " ").slice(0, 1_500)}`);
    return false;
  }
}

function write(client) {
  const writes = topicsOf(client).flatMap(({ writes, refused, topic, type, message, inHeader }) =>
    [...writes, ...(refused ? [refused] : [])].map((one) => ({ ...one, topic, type, message, inHeader })),
  );
  const byWrite = (results) => Object.fromEntries(writes.map(({ topic, file }, i) => [`${topic} ${file}`, results[i]]));
  const wanted = writes.map(({ file }) => (file.includes("-bad.") ? 409 : "written"));
  assert.deepEqual(byWrite(ask(client, { writes })), byWrite(wanted));
}

async function produce() {
  for (const { topic, type, message, writes } of topicsOf("kontiki"))
    for (const { file, references, value } of writes) {
      const textOf = (name) => readFileSync(join(FILES, name), "utf8");
      for (const { subject } of references)
        await rest(`/subjects/${subject}/versions`, { schemaType: type, schema: textOf(subject) });
      await rest(`/subjects/${topic}-value/versions`, { schemaType: type, schema: textOf(file), references });
      kontiki(
        ["produce", topic, "--schema", `${topic}-value`, ...(type === "PROTOBUF" ? ["--message", message] : [])],
        `${JSON.stringify(value)}\n`,
      );
    }
}

/** Protobuf's JSON has longs as strings, and an empty note is as good as none. */
const plain = (values) =>
  JSON.parse(JSON.stringify(values, (key, value) => (value === "" ? undefined : key === "id" ? String(value) : value)));

function consume(names) {
  const text = kontiki(["consume", ...names, "--from", "beginning", "--no-follow", "--format", "%t\\t%j\\n"]);
  const lines = text.split("\n").map((line) => line.split("\t"));
  return names.map((name) => lines.filter(([topic]) => topic === name).map(([, json]) => JSON.parse(json)));
}

function read(client) {
  const readable = topics.filter((one) => canRead(client, one));
  const reads = readable.map(({ topic, type, message, writes }) => ({
    topic,
    type,
    message,
    file: writes.at(-1).file,
    count: writes.length,
  }));
  const results = client === "kontiki" ? consume(readable.map(({ topic }) => topic)) : ask(client, { reads });
  const byTopic = (values) => Object.fromEntries(readable.map(({ topic }, i) => [topic, plain(values[i])]));
  assert.deepEqual(byTopic(results), byTopic(readable.map(({ writes }) => writes.map(({ value }) => value))));
}

async function compareIds() {
  const idsOf = async ({ topic }) => {
    const versions = await rest(`/subjects/${topic}-value/versions`);
    return Promise.all(versions.map(async (one) => (await rest(`/subjects/${topic}-value/versions/${one}`)).id));
  };
  for (const one of topics) {
    const ours = { topic: `kontiki-${one.name.replace("-guid", "")}` };
    assert.deepEqual({ [one.topic]: await idsOf(one) }, { [one.topic]: await idsOf(ours) });
  }
  for (const { subject } of ORDERS.flatMap(({ refused }) => refused.references))
    assert.deepEqual({ [subject]: await rest(`/subjects/${subject}/versions`) }, { [subject]: [1] });
}

try {
  if (process.env.BUF !== undefined)
    for (const file of readdirSync(FILES).filter((name) => name.endsWith(".proto"))) {
      const to = ["--as-file-descriptor-set", "--exclude-source-info", "-o", join(folder, `${file}.binpb`)];
      execFileSync(process.execPath, [process.env.BUF, "build", file, ...to], { cwd: FILES });
    }
  await nodes.ask((admin) => admin.createTopics({ topics: topics.map(({ topic }) => ({ topic, numPartitions: 1 })) }));
  await until(30, "the registry answers", () => rest("/subjects"));
  const written = [];
  for (const client of clients)
    written.push(
      await check(`${client} writes two versions with a reference, and a third is refused`, () => write(client)),
    );
  written.push(await check("kontiki produce writes through the schemas", produce));
  await check("a schema has one id, whoever registers it, as text or as a descriptor", compareIds);
  // A reader would wait for the records that are missing.
  for (const client of written.every(Boolean) ? [...clients, "kontiki"] : [])
    await check(`${client} reads what all have written`, () => read(client));
} finally {
  await nodes.close();
  rmSync(folder, { recursive: true, force: true });
}
