/** The console's routes for schemas and groups, and the commands that their previews show. */
import { afterAll, beforeAll, expect, test } from "vitest";
import { commitOffsets } from "../../../src/client/admin/committed-offsets.js";
import { withCoordinator } from "../../../src/client/cluster/cluster-client.js";
import type { Applied, Preview } from "../../../src/protocol/reports/console-change-forms.js";
import { startTestCluster, type TestCluster } from "../../../src/testing.js";
import { readPlan } from "../../../src/tools/groups/reset-plan.js";
import { withClient } from "../../broker/server/client.js";
import { typed } from "../../tools/backup/shell.js";
import { Browser, refused } from "./browser.js";
import { startConsole, type TestConsole } from "./serve.js";

let kafka: TestCluster;
let site: TestConsole;
beforeAll(async () => {
  const topics = Object.fromEntries(
    ["sales", "edits", "shapes", "plain", "guarded"].map((name) => [name, { partitions: 1 }]),
  );
  const settings = {
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "allow.everyone.if.no.acl.found": true,
  };
  kafka = await startTestCluster({ schemas: true, nodes: 1, topics, settings });
  site = await startConsole(kafka.bootstrap);
});
afterAll(() => site.close().finally(kafka.close));

const post = (route: string, form: object) => new Browser(site.url).post(`/api/${route}`, form);
async function accepted<T>(route: string, form: object): Promise<T> {
  const { status, json } = await post(route, form);
  expect(status, JSON.stringify(json)).toBe(200);
  return json as T;
}
const preview = (name: string, form: object) => accepted<Preview>(`preview-${name}`, form);
const change = async (name: string, form: object) =>
  accepted<Applied>(name, { ...form, plan: (await preview(name, form)).plan });

const row = (...more: readonly object[]) =>
  JSON.stringify({ type: "record", name: "Row", fields: [{ name: "cents", type: "long" }, ...more] }, null, 2);
const NOTE = { name: "note", type: "string", default: "it's" };

/** @returns the magic byte and the schema's id, in hex */
async function add(subject: string, schema: string, type = "AVRO"): Promise<string> {
  const { summary } = await change("add-schema", { subject, type, schema });
  return Number(/id (\d+)/.exec(summary)?.[1])
    .toString(16)
    .padStart(10, "0");
}
const record = (topic: string, value: object, more: object = {}) => ({ topic, key: { as: "null" }, value, ...more });
const json = (text: string, more: object = {}) => ({ as: "schema", text, ...more });
const recordsOf = (topic: string) => kafka.records(topic, { encoding: "hex" });
async function produced(form: { readonly topic: string }) {
  await change("produce-record", form);
  return (await recordsOf(form.topic)).at(-1)?.value;
}

test("a schema is checked before it is added, and the audit log has its subject without its text", async () => {
  await add("rows", row());
  expect(site.log.at(-1)?.fields).toMatchObject({ route: "add-schema", request: '{"subject":"rows","type":"AVRO"}' });
  const form = (schema: string) => ({ subject: "rows", type: "AVRO", schema });
  expect((await preview("add-schema", form(row()))).plan).toBeNull();
  expect(await post("preview-add-schema", form("{"))).toMatchObject(refused(422, "not valid Avro"));
  expect(await post("preview-add-schema", form(row({ name: "n", type: "int" })))).toMatchObject(
    refused(422, "breaks BACKWARD"),
  );

  const { command, plan } = await preview("add-schema", form(row(NOTE)));
  expect((await typed(command, kafka)).said).toContain("added version 2 of rows");
  expect(await post("add-schema", { ...form(row(NOTE)), plan })).toMatchObject(refused(422, "preview it again"));
  const list = { ...form('{"type":"array","items":"Row"}'), subject: "lists", references: "Row=rows\n" };
  expect((await preview("add-schema", list)).command).toContain("Row=rows:2");
  expect((await change("add-schema", list)).summary).toContain("Version 1 of lists");
});

test("console and CLI encode JSON alike, and a record that bypasses its topic's schema gets a warning", async () => {
  const [id, keyId] = [await add("sales-value", row()), await add("sales-key", '"string"')];
  const form = record("sales", json('{"cents": 9007199254740993}'), { key: json("k") });
  const { command, notes, plan } = await preview("produce-record", form);
  expect(notes).toEqual([]);
  await produced(form);
  expect(await typed(command, kafka)).toMatchObject({ code: 0 });
  const stored = [`${keyId}026b`, `${id}8280808080808020`];
  expect((await recordsOf("sales")).map(({ key, value }) => [key, value])).toEqual([stored, stored]);
  expect(await post("preview-produce-record", record("sales", json("{}")))).toMatchObject(
    refused(400, "does not match version 1"),
  );

  const notesOf = async (topic: string, as: string, text: string) =>
    (await preview("produce-record", record(topic, { as, text }))).notes.join();
  expect(await notesOf("sales", "text", '{"cents":1}')).toContain("sales-value, but this value has no schema");
  expect(await notesOf("sales", "hex", `${id}80`)).toContain("cannot be decoded");
  expect(await notesOf("sales", "hex", `${keyId}026b`)).toContain("not a version of that subject");
  expect([await notesOf("sales", "null", ""), await notesOf("plain", "text", "a")]).toEqual(["", ""]);

  await add("sales-value", row(NOTE));
  expect(await post("produce-record", { ...form, plan })).toMatchObject(refused(422, "preview it again"));
});

test("an edited record keeps its schema version unless a subject is given, and drops a stale id header", async () => {
  const [first, second] = [await add("edits-value", row()), await add("edits-value", row(NOTE))];
  const headers = [{ name: "__value_schema_id", value: { as: "hex", text: first } }];
  await produced(record("edits", { as: "hex", text: "02" }, { headers }));
  const again = (value: object) =>
    produced(record("edits", value, { headers, source: { topic: "edits", partition: 0, offset: 0 } }));
  expect(await again(json('{\n  "cents": 1\n}'))).toBe("02");
  expect(await again(json('{"cents":2}'))).toBe(`${first}04`);
  expect(await again(json('{"cents":1,"note":""}', { subject: "edits-value" }))).toBe(`${second}0200`);
  expect((await kafka.records("edits")).map((one) => Object.keys(one.headers).length)).toEqual([1, 1, 0, 0]);
});

test("a Protobuf record shows its message type, and an edit that drops unknown fields must be confirmed", async () => {
  const id = await add(
    "shapes-value",
    'syntax = "proto3"; message A { int32 n = 1; } message B { int32 n = 1; }',
    "PROTOBUF",
  );
  const original = await produced(record("shapes", { as: "hex", text: `${id} 0202 0801 1007` }));
  const shown = await new Browser(site.url).get("/api/record?topic=shapes&partition=0&offset=0");
  expect(String(shown.bytes)).toMatch(/"message":"B","warnings":\[/);
  const edit = (text: string) =>
    record("shapes", json(text, { message: "B" }), { source: { topic: "shapes", partition: 0, offset: 0 } });
  expect(await produced(edit('{"n":1}'))).toBe(original);
  expect(await preview("produce-record", edit('{"n":2}'))).toMatchObject({
    confirm: "shapes",
    notes: [expect.stringContaining("omits data")],
  });
  expect(await produced(edit('{"n":2}'))).toBe(`${id}02020802`);
});

test("offsets and groups are deleted only as they were previewed", async () => {
  const form = { group: "shop", topic: "sales" };
  const commit = (offset: number) => {
    const offsets = ["sales", "plain"].map((topic) => ({ topic, partition: 0, offset }));
    return withClient(kafka, (client) => withCoordinator(client, "shop", (at) => commitOffsets(at, "shop", offsets)));
  };
  for (const name of ["delete-offsets", "delete-group"]) {
    await commit(1);
    const { plan } = await preview(name, form);
    await commit(2);
    expect(await post(name, { ...form, plan })).toMatchObject(refused(422, "preview it again"));
  }
  const { undo } = await change("delete-offsets", form);
  expect([...readPlan("undo", Buffer.from(undo?.content ?? ""), "shop", "before")]).toEqual([["sales-0", 2]]);
  expect(await preview("delete-group", form)).toMatchObject({ rows: [["plain", "0", "2"]], confirm: "shop" });
  await change("delete-group", form);
  expect(site.log.at(-1)).toMatchObject({ message: "console change", fields: { route: "delete-group" } });
  expect(await post("preview-delete-group", form)).toMatchObject(refused(422, "does not exist"));
});

test("a user who may not read a topic's settings is warned that a record may replace or delete its key", async () => {
  expect(await typed("kontiki acls add --allow User:ANONYMOUS --producer --topic guarded", kafka)).toMatchObject({
    code: 0,
  });
  const form = record("guarded", { as: "null" }, { key: { as: "text", text: "k" } });
  await expect
    .poll(async () => (await preview("produce-record", form)).notes.join(), { timeout: 10_000 })
    .toMatch(/DescribeConfigs.*deletes its key/);
});
