/** Records are never silently written to a cluster whose registry has different schemas under their ids. */
import { expect, test } from "vitest";
import type { TestCluster } from "../../../src/testing.js";
import { client, cluster, producerOf } from "../../testing/kit/stage.js";
import { messageOf, typed } from "../backup/shell.js";
import { backedUp, emptyCluster, restored, stage } from "../backup/stage.js";
import { copied } from "../copy/stage.js";

async function register({ registry }: TestCluster, subject: string, schema: string): Promise<void> {
  const post = { method: "POST", headers: { "content-type": "application/json" }, body: JSON.stringify({ schema }) };
  expect((await fetch(`${registry}/subjects/${subject}/versions`, post)).status).toBe(200);
}

test("a restore and a copy report id conflicts, their advice works, and --topic notes the schemas", async () => {
  const { source, store } = await stage({ schemas: true });
  const target = await emptyCluster({ schemas: true });
  await register(source, "orders-value", '"string"');
  const { producer } = await producerOf(client(source));
  await producer.send({ topic: "orders", messages: [{ value: Buffer.from("\0\0\0\0\x01\x06tea") }] });
  const leftOut = [expect.stringMatching(/^_schemas is not included.*--topic _schemas/)];
  expect((await backedUp(source, store, { topics: ["orders"] })).warnings).toEqual(leftOut);
  expect((await backedUp(source, store)).warnings).toEqual([]);
  expect((await copied({ source, target }, { dryRun: true })).warnings).toEqual(leftOut);

  await register(target, "counts-value", '"long"');
  const otherIds = "may identify a different schema";
  await expect(copied({ source, target })).rejects.toThrow(/nothing was copied.* orders-value[^]*--exclude _schemas/);
  expect((await copied({ source, target }, { dryRun: true, exclude: ["_schemas"] })).warnings).toEqual([]);
  await expect(restored(target, store, { topics: ["orders"], as: "old-orders" })).rejects.toThrow(
    /nothing was restored.* orders-value[^]*--accept-schema-conflicts/,
  );
  const partly = await restored(target, store, { topics: ["orders"], dryRun: true, acceptSchemaConflicts: true });
  expect([partly.text, ...partly.warnings].join()).toContain(otherIds);
  const refusal = await messageOf(restored(target, store));
  for (const text of [refusal, await messageOf(copied({ source, target }, { topics: null }))]) {
    expect(text).toContain(otherIds);
    expect(text).not.toMatch(/_schemas-restored|restores only|a newly created topic/);
  }
  // The ids are still valid in the cluster that was backed up.
  expect(await messageOf(restored(source, store))).not.toMatch(/different schema|_schemas-restored/);

  await register(target, "orders-value", '"string"');
  // The rejected copies have not created the topic.
  expect(await typed("kontiki topics create orders", target)).toMatchObject({ code: 0 });
  const [read, write] = (refusal.match(/kontiki \w+ TOPIC[^"]*/g) ?? []).map((one) => one.replace("TOPIC", "orders"));
  expect(await typed(`${read} --bootstrap ${source.bootstrap.join()} | ${write}`, target)).toMatchObject({ code: 0 });
  expect((await target.records("orders")).map(({ value }) => String(value))).toEqual(["\0\0\0\0\x02\x06tea"]);
});

test("a copy stops before a _schemas that the target's registry cannot serve, unless that is accepted", async () => {
  const source = await cluster({ topics: { orders: {}, _schemas: { config: { "cleanup.policy": "compact" } } } });
  const ruleSet = { domainRules: [{ name: "hide", type: "ENCRYPT" }] };
  const record = (keytype: string, subject: string | null, value: object | null) => ({
    key: JSON.stringify({ keytype, subject, version: 1 }),
    value: value && JSON.stringify(value),
  });
  const messages = [
    record("SCHEMA", "orders-value", { id: 1, schema: '"string"', ruleSet }),
    record("SCHEMA", ":.eu:stock-value", { id: 1, schema: '"long"' }),
    record("SCHEMA", ":.eu:gone", { id: 2, schema: '"int"' }),
    record("SCHEMA", ":.eu:gone", null),
    record("CONFIG", null, { overrideRuleSet: ruleSet, validateFields: false }),
  ];
  await (await producerOf(client(source))).producer.send({ topic: "_schemas", messages });
  const both = { source, target: await emptyCluster({ schemas: true }) };
  const findings = /1 subject in a schema context.*\n.*1 subject with encryption.*\n.*1 setting .*overrideRuleSet/;
  await expect(copied(both, { topics: null })).rejects.toThrow(findings);
  const accepted = await copied(both, { topics: null, acceptUnservedSchemas: true });
  expect(accepted.data).toMatchObject({ records: 5, topics: [{ created: true }, { created: true }] });
  expect(accepted.text).toContain("cannot serve all of the schemas");
  // The ids agree now, so a later copy of one topic only warns.
  expect((await copied(both)).warnings).toEqual([expect.stringContaining("may identify a different schema")]);
  const withoutRegistry = await copied({ source, target: await emptyCluster() }, { topics: null });
  expect(withoutRegistry.warnings.join()).toMatch(findings);
});

test("a restore lists the schemas that are not served, and accepts one topic next to a restored registry", async () => {
  const { source, store } = await stage({ schemas: true });
  await register(source, "orders-value", '"string"');
  const key = JSON.stringify({ keytype: "SCHEMA", subject: ":.eu:stock-value", version: 1 });
  // A recent record of another writer would make the restored registry reject registrations for 10 s.
  const messages = [{ key, timestamp: "1", value: JSON.stringify({ id: 1, schema: '"long"' }) }];
  await (await producerOf(client(source))).producer.send({ topic: "_schemas", messages });
  await backedUp(source, store);
  const target = await emptyCluster({ schemas: true });
  expect((await restored(target, store, { topics: ["_schemas"] })).text).toContain("1 subject in a schema context");
  await register(target, "counts-value", '"int"');
  expect((await restored(target, store, { topics: ["orders"] })).text).toContain("orders");
});
