/**
 * What a restore reports when it is rejected, deletes data or restores less than expected, and whether its advice
 * works.
 */
import { spawnSync } from "node:child_process";
import { expect, test } from "vitest";
import { addAcls } from "../../../src/tools/access/acls.js";
import { rulesOf } from "../../../src/tools/access/acl-options.js";
import { configure } from "../../../src/tools/backup/restore/topic-admin-requests.js";
import { StoreError } from "../../../src/tools/backup/store/store.js";
import { ClusterClient } from "../../../src/client/cluster/cluster-client.js";
import { quoted } from "../../../src/platform/format/shell-quoting.js";
import { withClient } from "../../broker/server/client.js";
import { client, connected, until, valuesOf } from "../../testing/kit/stage.js";
import { commandsIn, follow, PROGRAM, started } from "./restore-stage.js";
import { messageOf } from "./shell.js";
import { altered, backedUp, commitAt, emptyCluster, restored, stage } from "./stage.js";

const MINUTE_MS = 60_000;

/** orders was deleted by mistake, and payments has a record that is newer than the backup. */
async function afterMistake(options: Parameters<typeof stage>[0] = {}) {
  const { source, store, send } = await stage({ ...options, topics: { orders: {}, payments: {} } });
  await send(["one"]);
  await send(["old"], { topic: "payments" });
  await backedUp(source, store, { without: ["users", "acls"] });
  await send(["new"], { topic: "payments" });
  await (await connected(client(source).admin())).deleteTopics({ topics: ["orders"] });
  const command = `kontiki restore --from ${quoted(store.location)} --bootstrap ${source.bootstrap.join(",")}`;
  return { source, store, command };
}

test("after a topic is deleted, the first suggested command restores it, and none deletes a record", async () => {
  const { source, command } = await afterMistake();
  const { code, said } = await started(command).ended;
  expect([code, commandsIn(said).length]).toEqual([1, 3]);
  await follow(said);
  expect(await valuesOf(source)).toEqual(["one"]);
  await follow(said, undefined, 1);
  expect(await valuesOf(source, "payments-restored")).toEqual(["old"]);
  expect(await follow(said, undefined, 2)).toContain("would delete payments with 2 records");
  expect(await valuesOf(source, "payments")).toEqual(["old", "new"]);
  expect((await started(command).ended).said).toContain("--as payments-restored-2");
});

test("--replace counts what it would delete, and declining changes nothing", async () => {
  const { source, store } = await afterMistake();
  const deleted = [{ topic: "payments", partitions: 1, records: 2, uncountedPartitions: 0 }];
  const questions: string[] = [];
  const answer = (yes: boolean) => (text: string) => Promise.resolve(questions.push(text) > 0 && yes);
  const dry = await restored(source, store, { replace: true, dryRun: true, ask: answer(true) });
  expect([dry.data.deleted, questions]).toEqual([deleted, []]);
  expect(await messageOf(restored(source, store, { replace: true, ask: answer(false) }))).toContain(
    "nothing was deleted",
  );
  expect(questions).toEqual([expect.stringMatching(/payments +1 +2\n/)]);
  expect([await source.topics(), await valuesOf(source, "payments")]).toEqual([["payments"], ["old", "new"]]);
  const { text, data } = await restored(source, store, { replace: true, ask: answer(true) });
  expect([text, data.deleted]).toEqual([expect.stringContaining("deleted payments with 2 records"), deleted]);
  expect(await valuesOf(source, "payments")).toEqual(["old"]);
});

test("without a terminal, --replace deletes nothing unless --yes is given", async () => {
  const { source, command } = await afterMistake();
  expect(await started(`${command} --replace`).ended).toEqual({ code: 1, said: expect.stringContaining("add --yes") });
  expect(await valuesOf(source, "payments")).toEqual(["old", "new"]);
  expect((await started(`${command} --replace --yes`).ended).code).toBe(0);
  expect(await valuesOf(source, "payments")).toEqual(["old"]);
});

const hasScript = process.platform === "linux" && spawnSync("script", ["--version"]).status === 0;

test.runIf(hasScript)("a terminal gets a confirmation prompt, unless --yes is given", async () => {
  const { source, command } = await afterMistake();
  const onTerminal = (more: string) =>
    started(`script -qec ${quoted(`${command.replace("kontiki", () => PROGRAM)} ${more}`)} /dev/null`);
  const asked = onTerminal("--replace");
  await until(() => expect(asked.said()).toContain('Type "yes"'));
  asked.child.stdin.write("no\n");
  expect((await asked.ended).code).toBe(1);
  expect(await valuesOf(source, "payments")).toEqual(["old", "new"]);
  expect((await onTerminal("--replace --yes").ended).code).toBe(0);
  expect(await valuesOf(source, "payments")).toEqual(["old"]);
});

test("--replace deletes nothing if a file of another topic is corrupt", async () => {
  const { source, store } = await afterMistake();
  const { key = "", bytes = 0 } = (await store.list("data/orders/"))[0] ?? {};
  await store.put(key, Buffer.alloc(bytes));
  expect(await messageOf(restored(source, store, { replace: true }))).toMatch(/nothing was restored: .*wrong checksum/);
  expect(await valuesOf(source, "payments")).toEqual(["old", "new"]);
});

test("--replace deletes nothing for a user who could not complete the restore", async () => {
  const settings = {
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "allow.everyone.if.no.acl.found": true,
  };
  const { source, store } = await afterMistake({ settings });
  const operation = ["create", "read", "write", "alter", "delete"] as const;
  await withClient(source, (one) =>
    addAcls(one, rulesOf({ allow: ["ANONYMOUS"], topic: ["orders", "payments"], operation })),
  );
  const wanted = { replace: true };
  for (const [topic, right] of [
    ["orders", "describe-configs"],
    ["payments", "alter-configs"],
    ["orders", "alter-configs"],
  ]) {
    const message = await messageOf(restored(source, store, wanted));
    expect(message).toContain(`--topic ${topic} --operation ${right}`);
    expect(await valuesOf(source, "payments")).toEqual(["old", "new"]);
    await follow(message.replace("USER", "ANONYMOUS"), source);
  }
  expect((await restored(source, store, wanted)).data.complete).toBe(true);
});

test("a dry run rejects archived files, whether or not the listing shows them as archived", async () => {
  const { source, store } = await afterMistake();
  const isData = (key: string) => key.startsWith("data/");
  const listed = altered(store, {
    list: async (prefix) =>
      (await store.list(prefix)).map((one) => (isData(one.key) ? { ...one, archivedIn: "GLACIER" } : one)),
  });
  const hidden = altered(store, {
    stream(key) {
      if (isData(key)) throw new StoreError("archived", `${key} is archived`);
      return store.stream(key);
    },
  });
  for (const from of [listed, hidden])
    for (const dryRun of [true, false])
      expect(await messageOf(restored(source, from, { topics: ["orders"], dryRun }))).toMatch(
        /nothing was restored: data\/orders.* is archived/,
      );
  expect(await source.topics()).toEqual(["payments"]);
});

/** Writes one record per timestamp, given in minutes from now, in batches of two. */
async function withTimes(minutes: readonly number[]) {
  const { source, store, producer } = await stage();
  const nowMs = Date.now();
  const messages = minutes.map((one, i) => ({ value: String(i), timestamp: String(nowMs + one * MINUTE_MS) }));
  while (messages.length > 0) await producer.send({ topic: "orders", messages: messages.splice(0, 2) });
  await backedUp(source, store, { chunkBytes: 1 });
  return { source, store, wanted: { topics: ["orders"], untilMs: nowMs - 5 * MINUTE_MS } };
}

test("--until reports the records omitted because of one fast clock, and how to restore them", async () => {
  const { source, store, wanted } = await withTimes([-60, -59, 20, -57, -56, -55, -1]);
  const { data } = await restored(source, store, { ...wanted, as: "earlier" });
  expect(data.topics[0]?.partitions).toEqual([{ partition: 0, start: 0, end: 2, leftOut: 3 }]);
  expect(data.notes).toEqual([expect.stringContaining("orders-0 ends at offset 2, omitting at least 3 records")]);
  await follow(data.notes.join(), source);
  expect(await valuesOf(source, "orders-restored")).toHaveLength(7);
});

test("--replace needs --backup to replace a live topic with a log that a fast clock has truncated", async () => {
  const { source, store, wanted } = await withTimes([-60, 20, -58]);
  const message = await messageOf(restored(source, store, { ...wanted, replace: true }));
  await follow(message, source);
  expect([await valuesOf(source), await valuesOf(source, "orders-restored")]).toMatchObject([
    { length: 3 },
    { length: 3 },
  ]);
  expect((await started(`${commandsIn(message)[1]} --yes`, source).ended).code).toBe(0);
  expect(await valuesOf(source)).toEqual(["0"]);
});

test("a time before all records restores empty topics only with an explicit --backup", async () => {
  const { source, store, wanted } = await withTimes([-1]);
  const message = await messageOf(restored(source, store, { ...wanted, as: "empty" }));
  const backup = /--backup (\S+)/.exec(message)?.[1];
  expect((await restored(source, store, { ...wanted, as: "empty", backup })).text).toContain(
    "no records to restore for empty",
  );
});

test("records that are seconds out of order produce a note, and ordered records do not", async () => {
  const { source, store, wanted } = await withTimes([-60, -4.9, -5.1, -1]);
  const notesOf = async (untilMs: number) =>
    (await restored(source, store, { ...wanted, untilMs, replace: true, dryRun: true })).data.notes;
  expect(await notesOf(wanted.untilMs)).toEqual([expect.stringContaining("omitting at least 1 record")]);
  expect(await notesOf(wanted.untilMs + MINUTE_MS)).toEqual([]);
});

test.each([false, true])(
  "--until does not silently restore a compacted topic as empty; an earlier backup exists: %s",
  async (hasEarlier) => {
    const config = {
      "cleanup.policy": "compact",
      "segment.ms": 1_000,
      "min.cleanable.dirty.ratio": 0,
      "delete.retention.ms": 0,
    };
    const { source, store, producer, send } = await stage({ topics: { orders: { config }, log: {}, late: {} } });
    const put = (value: string, timestamp: number) =>
      producer.send({ topic: "orders", messages: [{ key: "k", value, timestamp: String(timestamp) }] });
    await put("early", Date.now() - MINUTE_MS);
    await send(["a"], { topic: "log" });
    const earlier = hasEarlier ? (await backedUp(source, store)).data.id : null;
    const untilMs = Date.now() + 1;
    await until(() => expect(Date.now()).toBeGreaterThan(untilMs));
    await send(["b"], { topic: "late" });
    await put("never read", untilMs + 2_000); // makes the next backup read the whole log again
    await put("late", untilMs + 4_000);
    await until(async () => {
      await source.advance("1m");
      expect(await valuesOf(source)).toEqual(["late"]);
    });
    await backedUp(source, store);

    const message = await messageOf(restored(source, store, { untilMs, replace: true }));
    const target = await emptyCluster();
    if (earlier !== null) {
      expect(message).toContain(`compaction has removed the records of orders\n  use --backup ${earlier}`);
      await restored(target, store, { untilMs, backup: earlier });
      return expect(await valuesOf(target)).toEqual(["early"]);
    }
    expect(message).toContain("nothing was restored: no records to restore for orders: compaction");
    expect(await messageOf(restored(target, store, { untilMs, topics: ["orders"] }))).toContain(
      "no records to restore for orders",
    );
    const { text } = await restored(target, store, { untilMs });
    expect(text).toMatch(
      /note: no records to restore for orders: compaction.*\nnote: no records to restore for late: all are later/,
    );
    await follow(text, target);
    expect(await valuesOf(target, "orders-restored")).toEqual(["late"]);
  },
);

test("a restore reports that it is partial for a backup of some topics, or groups without their topics", async () => {
  const { source, store } = await stage({ topics: { orders: {}, payments: {} } });
  await commitAt(source, "billing", 0);
  await backedUp(source, store, { topics: ["orders"] });
  const target = await emptyCluster();
  expect((await restored(target, store, { without: ["topics"] })).text).toContain("no committed offsets are restored");
  expect((await restored(target, store)).text).toContain("made with --topic, and has only orders");
});

test("a dry run reports a setting in the backup that would delete records of live topics", async () => {
  const { source, store } = await stage();
  await withClient(source, async (one) => {
    const side = new ClusterClient(one);
    await configure(side, null, new Map([["log.retention.ms", "7200000"]])).finally(() => side.close());
  });
  await backedUp(source, store);
  const target = await emptyCluster({ topics: { living: {} } });
  expect((await restored(target, store, { with: ["settings"], dryRun: true })).text).toContain(
    "sets log.retention.ms=7200000 cluster-wide, which can delete records",
  );
});

test("a restore that raises retention to keep old records suggests a command that resets it", async () => {
  const { store } = await withTimes([-30 * 24 * 60]);
  const target = await emptyCluster();
  const { text } = await restored(target, store);
  await follow(text.replace('=604800000"', '=604800000 --yes"'), target); // it deletes the old record, so it asks
  expect(await target.settings("orders")).toMatchObject({ "retention.ms": "604800000" });
});
