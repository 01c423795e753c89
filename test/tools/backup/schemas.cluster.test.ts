/** Backups and copies include the schema registry. */
import { expect, test } from "vitest";
import { incrementalAlterConfigs } from "../../../src/client/admin/configs.js";
import { ClusterClient } from "../../../src/client/cluster/cluster-client.js";
import { formatOf } from "../../../src/protocol/schemas/schema-format-lookup.js";
import { messagesOf } from "../../../src/protocol/wire/supported-apis.js";
import type { TestCluster } from "../../../src/testing.js";
import { takePoint } from "../../../src/tools/backup/consistent-offset-snapshot.js";
import { withClient } from "../../broker/server/client.js";
import { client, producerOf } from "../../testing/kit/stage.js";
import { bounds, copied, disguise } from "../copy/stage.js";
import { backedUp, emptyCluster, restored, stage } from "./stage.js";

const ORDER = JSON.stringify({ type: "record", name: "Order", fields: [{ name: "item", type: "string" }] });

async function ask(kafka: TestCluster, path: string, schema?: string): Promise<{ id?: number; schema?: string }> {
  const post = { method: "POST", headers: { "content-type": "application/json" }, body: JSON.stringify({ schema }) };
  return (await (await fetch(`${kafka.registry}${path}`, schema === undefined ? {} : post)).json()) as object;
}

const register = (kafka: TestCluster, subject: string, schema: string) =>
  ask(kafka, `/subjects/${subject}/versions`, schema);

test("after a restore or a copy, old records decode with their schema, and new ids skip those that may be lost", async () => {
  const { source, store } = await stage({ schemas: true });
  await register(source, "notes-value", '"string"');
  expect(await register(source, "orders-value", ORDER)).toMatchObject({ id: 2 });
  const { producer } = await producerOf(client(source));
  await producer.send({ topic: "orders", messages: [{ value: Buffer.from("\0\0\0\0\x02\x06tea") }] });
  await backedUp(source, store);

  const ways = [
    (target: TestCluster) => restored(target, store),
    (target: TestCluster) => copied({ source, target }, { topics: null }),
  ];
  for (const bring of ways) {
    const target = await emptyCluster({ schemas: true });
    expect(await ask(target, "/subjects")).toEqual([]);
    await bring(target);
    const [record] = await target.records("orders");
    const bytes = Buffer.from(record?.value ?? "");
    const { schema = "" } = await ask(target, `/schemas/ids/${bytes.readInt32BE(1)}`);
    const avro = formatOf("AVRO");
    const codec = avro.codec(avro.parse({ text: schema, imports: [] }, "lenient"));
    expect(codec.decode(bytes.subarray(5))).toBe('{"item":"tea"}');
    expect(await register(target, "counts-value", '"long"')).toMatchObject({ id: 1_000_001 });
    expect(await register(target, "flags-value", '"boolean"')).toMatchObject({ id: 1_000_002 });
  }
});

test("a topic with schema validation keeps its older records, and a copy warns about the setting", async () => {
  const { source, store, producer } = await stage({ schemas: true });
  await producer.send({ topic: "orders", messages: [{ value: "from before the demand" }] });
  const demand = { type: "topic", name: "orders", configs: [["confluent.value.schema.validation", "true"]] } as const;
  await withClient(source, (one) => incrementalAlterConfigs(one, [demand]));
  await backedUp(source, store);

  const [first, second] = [await emptyCluster(), await emptyCluster()];
  await restored(first, store);
  const { warnings } = await copied({ source, target: second });
  for (const target of [first, second]) expect(await target.records("orders")).toHaveLength(1);
  expect(warnings).toContainEqual(expect.stringContaining("confluent.value.schema.validation"));
});

test("a backup includes the schemas registered before the other topics' end offsets were read", async () => {
  const { source } = await stage({ schemas: true });
  await register(source, "orders-value", ORDER);
  let count = 0;
  const { request, response } = messagesOf("ListOffsets");
  disguise(source)(request, response, async (answer) => {
    if (answer.topics.some(({ name }) => name === "orders")) await register(source, `late-${++count}`, ORDER);
    return answer;
  });
  const { ends } = await withClient(source, async (one) => {
    const side = new ClusterClient(one);
    return takePoint(side, { topics: null, groups: false, skipsDeniedGroups: false }).finally(() => side.close());
  });
  expect(count).toBeGreaterThan(0);
  expect(ends.get("_schemas-0")?.offset).toBe((await bounds(source, "_schemas"))[0]?.end);
});
