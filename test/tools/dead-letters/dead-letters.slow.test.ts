/** `kontiki dead-letters`, with dead letters that the brokers of a simulated cluster have written. */
import { afterEach, describe, expect, test, vi } from "vitest";
import { GroupLock } from "../../../src/client/admin/group-lock.js";
import { deleteGroup } from "../../../src/client/admin/groups.js";
import { withCoordinator } from "../../../src/client/cluster/cluster-client.js";
import { deleteGroups } from "../../../src/tools/groups/delete.js";
import { planOffsetDeletion } from "../../../src/tools/groups/delete-offsets.js";
import { KafkaClient } from "../../../src/client/cluster/kafka-client.js";
import { ProduceRequest } from "../../../src/protocol/wire/messages/00-produce.js";
import { OffsetCommitRequest } from "../../../src/protocol/wire/messages/08-offset-commit.js";
import { OriginalRecords } from "../../../src/tools/dead-letters/original-records.js";
import { listLetters } from "../../../src/tools/dead-letters/list.js";
import { PartitionClient } from "../../../src/tools/dead-letters/partition-client.js";
import { RedriveCheckpoint } from "../../../src/tools/dead-letters/redrive-checkpoint.js";
import { redrive, type RedriveOptions } from "../../../src/tools/dead-letters/redrive.js";
import { ACCEPT, headersOf, REJECT, ShareSim, textOf } from "../../broker/share/state/share-sim.js";

let cluster: ShareSim;
let warnings: string[] = [];
afterEach(async () => {
  vi.restoreAllMocks();
  warnings = [];
  await cluster.end();
});

const LINE = { show: () => undefined, warn: (text: string) => void warnings.push(text) };
const bytes = (text: string) => Buffer.from(text);
const valuesIn = async (topic: string, partition = 0) =>
  (await cluster.records(topic, partition)).map(({ value }) => textOf(value));

/** Creates dead letters for a, b and c in partition 0, and for d in partition 1. */
async function begin({ copies = false, settings = {} } = {}) {
  cluster = await ShareSim.with(settings);
  await cluster.createTopic("mails", [1, 2]);
  await cluster.createTopic("dlq.mails", [3], { "errors.deadletterqueue.group.enable": "true" });
  await cluster.configure("group", "mailers", {
    "share.auto.offset.reset": "earliest",
    "errors.deadletterqueue.topic.name": "dlq.mails",
    "errors.deadletterqueue.copy.record.enable": String(copies),
  });
  await cluster.produce("mails", 0, [
    { key: bytes("k"), value: bytes("a"), headers: [{ key: "trace", value: bytes("7") }] },
    "b",
    "c",
  ]);
  await cluster.produce("mails", 1, ["d"]);
  await cluster.work("mailers", "mails", 0, REJECT, "no address");
  await cluster.archivedUpTo("mailers", 3);
  await cluster.work("mailers", "mails", 1, REJECT);
  await cluster.archivedUpTo("mailers", 1, 1);
}

const list = (all = false) =>
  cluster.withClient(1, (client) => listLetters(client, "mailers", { all, max: 100 }, LINE));

function putBack(options: Partial<RedriveOptions> = {}) {
  const ask = () => Promise.resolve(false);
  return cluster.withClient(1, (client) =>
    redrive(client, "mailers", { topics: [], dryRun: false, ask, ...options }, LINE),
  );
}

function letterOf(topic: string, offset: string, group = "mailers") {
  const headers = Object.entries({ topic, partition: "0", offset, group }).map(([name, text]) => ({
    key: `__dlq.errors.${name}`,
    value: bytes(text),
  }));
  return { headers };
}

const forge = (...letter: Parameters<typeof letterOf>) => cluster.produce("dlq.mails", 0, [letterOf(...letter)]);

const deleteRecords = (offset: bigint, name = "mails") =>
  cluster.admin("DeleteRecords", {
    topics: [{ name, partitions: [{ partitionIndex: 0, offset }] }],
    timeoutMs: 5_000,
  });

/** Runs `pause` before each append of the next run, after it has saved its end offsets. */
function beforeAppends(pause: () => Promise<unknown>) {
  const { append } = PartitionClient.prototype;
  let first: PartitionClient | undefined;
  let paused: Promise<unknown> | undefined;
  vi.spyOn(PartitionClient.prototype, "append").mockImplementation(async function (this: PartitionClient, ...given) {
    if ((first ??= this) === this) await (paused ??= pause());
    return append.apply(this, given);
  });
}

const bothPartitions = async () => [...(await valuesIn("mails")), ...(await valuesIn("mails", 1))].join("");
const outcomeOf = (run: Promise<unknown>) => run.then(() => "done", String);

describe("kontiki dead-letters", () => {
  test("lists dead letters, and redrives each record once, with its headers", async () => {
    await begin();
    await forge("mails", "1"); // a duplicate dead letter, as after a failover
    await forge("mails", "2", "others");
    await forge("mails", "many");
    expect((await list()).text).toMatch(
      /mails +0 +2 +1 +no address\n.*Offset rejected by client\.\n.*\n\n5 dead letters in dlq\.mails/,
    );
    expect((await putBack({ dryRun: true })).text).toContain("would republish 4 records to mails");
    expect(await valuesIn("mails")).toHaveLength(3);
    expect((await putBack()).data).toMatchObject({ putBack: 4, repeated: 1, gone: 0, left: 0 });
    expect((await putBack()).text).toBe("no dead letters of group mailers are pending in dlq.mails");
    expect([await valuesIn("mails"), await valuesIn("mails", 1)]).toEqual([
      ["a", "b", "c", "a", "b", "c"],
      ["d", "d"],
    ]);
    expect((await cluster.records("mails")).map(headersOf)[3]).toEqual({
      trace: "7",
      "kontiki.redrive.group": "mailers",
      "kontiki.redrive.letter": "dlq.mails-0@0",
    });
    expect(await cluster.work("mailers", "mails", 0, ACCEPT)).toEqual([3, 4, 5]);
    expect([(await list()).data, (await list(true)).data]).toMatchObject([{ total: 0 }, { total: 5 }]);
  });

  test("continues after runs that ended between an append and its commit", async () => {
    await begin();
    const { append } = PartitionClient.prototype;
    vi.spyOn(PartitionClient.prototype, "append").mockImplementation(async function (
      this: PartitionClient,
      where,
      lines,
    ) {
      if (where.partition === 0) await append.call(this, where, lines.slice(0, 1));
      throw new Error("killed");
    });
    await expect(putBack()).rejects.toThrow("killed");
    await expect(putBack({ max: 1 })).rejects.toThrow("killed");
    vi.restoreAllMocks();
    expect((await putBack({ max: 1 })).data).toMatchObject({ putBack: 1, repeated: 2, left: 1 });
    expect((await putBack()).data).toMatchObject({ putBack: 1, left: 0 });
    expect([await valuesIn("mails"), await valuesIn("mails", 1)]).toEqual([
      ["a", "b", "c", "a", "b", "c"],
      ["d", "d"],
    ]);
  });

  test("names the dead letter whose record is rejected, and resumes once the topic accepts it", async () => {
    await begin();
    await cluster.configure("topic", "mails", { "cleanup.policy": "compact" });
    const ask = () => Promise.resolve(true);
    for (let i = 0; i < 2; i++)
      await expect(putBack({ ask })).rejects.toThrow(/mails-\d rejected the record of dead letter dlq.mails-0@\d/);
    await cluster.configure("topic", "mails", { "cleanup.policy": "delete" });
    await putBack();
    expect(await bothPartitions()).toBe("abcabcdd");
  });

  test("stops if another run has made progress meanwhile", async () => {
    await begin();
    await cluster.configure("topic", "mails", { "cleanup.policy": "compact,delete" });
    const yes = () => Promise.resolve(true);
    const ask = () => putBack({ ask: yes, max: 1 }).then(yes);
    await expect(putBack({ ask, max: 1 })).rejects.toThrow("another redrive of this group is running");
    expect(warnings[0]).toContain("mails is compacted");
    expect(await valuesIn("mails")).toEqual(["a", "b", "c", "a"]);
  });

  test("of two runs that start together, only one republishes", async () => {
    await begin();
    // Slow commits let both runs read the progress before either changes it.
    const { ask } = KafkaClient.prototype;
    vi.spyOn(KafkaClient.prototype, "ask").mockImplementation(async function (this: KafkaClient, ...given) {
      if (given[0] === OffsetCommitRequest) await this.connectOptions.clock.sleep(200);
      return ask.apply(this, given);
    });
    const outcomes = await Promise.all([putBack(), putBack()].map(outcomeOf));
    expect(await bothPartitions()).toBe("abcabcdd");
    expect(outcomes.sort()).toEqual([expect.stringContaining("another redrive of this group is running"), "done"]);
  });

  test.each([{}, { "group.min.session.timeout.ms": "30000" }])(
    "rejects a second run while the first has saved its end offsets but not appended (%o)",
    async (settings) => {
      await begin({ settings });
      let second = "";
      beforeAppends(async () => (second = await outcomeOf(putBack())));
      await putBack();
      expect(await bothPartitions()).toBe("abcabcdd");
      expect(second).toContain("another redrive of this group is running");
    },
  );

  test("a suspended run is replaced within 15 s, and appends nothing when it continues", async () => {
    await begin();
    const acquire = vi.spyOn(GroupLock.prototype, "acquire");
    let tookMs = Infinity;
    beforeAppends(async () => {
      const { cluster: client } = acquire.mock.contexts[0] as GroupLock;
      const silence = vi.spyOn(client, "atCoordinator").mockRejectedValue(new Error("suspended"));
      const beganMs = client.clock.nowMs();
      await putBack();
      tookMs = client.clock.nowMs() - beganMs;
      silence.mockRestore();
    });
    await expect(putBack()).rejects.toThrow("it was suspended or lost contact");
    expect(await bothPartitions()).toBe("abcabcdd");
    expect(tookMs).toBeLessThan(15_000);
  });

  test("a run whose lock expires between two batches sends no more", async () => {
    await begin();
    await putBack();
    for (const letter of "ef") await cluster.produce("mails", 0, [letter.repeat(400_000)]);
    await cluster.work("mailers", "mails", 0, ACCEPT);
    for (const offset of ["6", "7"]) await forge("mails", offset);
    const lapse = vi.spyOn(GroupLock.prototype, "lapse");
    vi.spyOn(GroupLock.prototype, "confirm").mockResolvedValue();
    lapse.mockReturnValue(new Error("lapsed") as never);
    await expect(putBack()).rejects.toThrow("lapsed");
    expect(await valuesIn("mails")).toHaveLength(9);
    vi.restoreAllMocks();
    expect((await putBack()).data).toMatchObject({ putBack: 1, repeated: 1 });
  });

  test("a run survives a failover of the progress group's coordinator", async () => {
    await begin();
    const id = cluster.leaderOf("__consumer_offsets", 0) ?? -1;
    beforeAppends(() => Promise.resolve(cluster.down(id)));
    const options = { topics: [], dryRun: false, ask: () => Promise.resolve(false) };
    await cluster.withClient((id % 3) + 1, (client) => redrive(client, "mailers", options, LINE));
    expect(await bothPartitions()).toBe("abcabcdd");
  });

  test("requires confirmation before it repeats dead letters whose progress may have expired", async () => {
    await begin({ settings: { "offsets.retention.minutes": "2", "offsets.retention.check.interval.ms": "1000" } });
    await putBack();
    await cluster.sim.sleep(130_000);
    await expect(putBack()).rejects.toThrow("nothing was republished");
    expect(warnings).toEqual([expect.stringContaining("the progress of an earlier redrive may have expired")]);
    expect(await bothPartitions()).toBe("abcabcdd");
  });

  test("requires confirmation if other groups would get the records too; --to avoids that", async () => {
    await begin();
    await cluster.work("auditors", "mails", 0, ACCEPT);
    await expect(putBack()).rejects.toThrow("nothing was republished");
    expect(warnings).toEqual([
      expect.stringContaining("other groups read mails, and will also receive these records: auditors"),
    ]);
    await cluster.createTopic("mails-retry", [1]);
    await putBack({ to: "mails-retry", ask: () => Promise.resolve(true) });
    expect([await valuesIn("mails"), await valuesIn("mails-retry")]).toEqual([
      ["a", "b", "c"],
      ["a", "b", "c", "d"],
    ]);
  });

  test("does not redrive a dead letter into a topic that the group does not read", async () => {
    await begin();
    await cluster.createTopic("payments", [1]);
    await cluster.produce("payments", 0, ["pay"]);
    await forge("payments", "0");
    const ask = () => Promise.resolve(true);
    await expect(putBack({ ask })).rejects.toThrow("refer to payments, for which group mailers has no offsets");
    expect((await putBack({ ask, topics: ["mails"] })).data).toMatchObject({ putBack: 4, passedOver: 1 });
    expect(await valuesIn("payments")).toEqual(["pay"]);
  });

  test.each([
    [true, { data: { putBack: 4, fromCopy: 2, gone: 0 }, exitCode: 0 }, ["c", "a", "b", "c"]],
    [false, { data: { putBack: 2, gone: 2, goneRecords: [{ offset: 0 }, { offset: 1 }] }, exitCode: 1 }, ["c", "c"]],
  ])(
    "uses the dead letter's copy of a record deleted from the source (%s), or reports the loss",
    async (copies, result, values) => {
      await begin({ copies });
      await deleteRecords(2n);
      expect(await putBack()).toMatchObject(result);
      expect(await valuesIn("mails")).toEqual(values);
    },
  );

  test("counts lost records toward the maximum", async () => {
    await begin();
    await deleteRecords(3n);
    expect((await putBack({ max: 2 })).data).toMatchObject({ putBack: 0, gone: 2, left: 2 });
  });

  test("never writes to the schema registry's topic", async () => {
    await begin();
    await expect(putBack({ to: "_schemas", ask: () => Promise.resolve(true) })).rejects.toThrow(
      "replace or delete schemas",
    );
  });

  test("keeps its progress group, and asks if another tool has deleted it", async () => {
    await begin();
    await putBack();
    const group = "kontiki-redrive.mailers";
    await cluster.withClient(1, async (client) => {
      const topics = [{ topic: "dlq.mails", partitions: null }];
      await expect(deleteGroups(client, [group], { dryRun: false })).rejects.toThrow("would run again");
      await expect(planOffsetDeletion(client, group, topics)).rejects.toThrow("would run again");
      await withCoordinator(client, group, (coordinator) => deleteGroup(coordinator, group));
    });
    await expect(putBack()).rejects.toThrow("nothing was republished");
    expect(warnings).toEqual([expect.stringContaining("has had 4 dead letters redriven or dismissed")]);
  });
});

/**
 * Kills a run while its Produce requests are in the network.
 * @param passed how many requests arrive before that
 * @returns a function that delivers the delayed requests to the leaders
 */
async function interrupt(options: Partial<RedriveOptions> = {}, passed = 0, error = /killed/) {
  const delayed: Parameters<KafkaClient["ask"]>[] = [];
  const { ask } = KafkaClient.prototype;
  const spy = vi.spyOn(KafkaClient.prototype, "ask").mockImplementation(function (this: KafkaClient, ...given) {
    if (given[0] !== ProduceRequest || passed-- > 0) return ask.apply(this, given);
    delayed.push(given);
    return Promise.reject(new Error("killed"));
  });
  await expect(putBack(options)).rejects.toThrow(error);
  spy.mockRestore();
  return async () => {
    for (const given of delayed) for (const id of [1, 2]) await cluster.withClient(id, (to) => ask.apply(to, given));
  };
}

/** Runs `first` before the next Produce request is sent. */
function beforeProduce(first: () => Promise<unknown>) {
  const { ask } = KafkaClient.prototype;
  const spy = vi.spyOn(KafkaClient.prototype, "ask").mockImplementation(async function (this: KafkaClient, ...given) {
    if (given[0] === ProduceRequest) {
      spy.mockRestore();
      await first();
    }
    return ask.apply(this, given);
  });
}

/** For 10 s, the high watermark of mails-0 stays before the redriven records. */
function holdHighWatermark() {
  const { offset } = PartitionClient.prototype;
  const { clock } = cluster.logs.cluster;
  const untilMs = clock.nowMs() + 10_000;
  vi.spyOn(PartitionClient.prototype, "offset").mockImplementation(function (this: PartitionClient, where, which) {
    const isHeld = where.topic === "mails" && where.partition === 0 && clock.nowMs() < untilMs;
    return isHeld && which === "latest" ? Promise.resolve(3) : offset.call(this, where, which);
  });
}

/** Adds records to mails-0, with their dead letters. @returns their values */
async function addLetters(length: number) {
  const values = Array.from({ length }, (_, i) => `${i}`);
  await cluster.produce("mails", 0, values);
  await cluster.produce(
    "dlq.mails",
    0,
    values.map((_, i) => letterOf("mails", `${i + 3}`)),
  );
  return values;
}

describe("a delayed Produce request of an interrupted redrive", () => {
  test.each([Infinity, 1])("adds nothing after the next run (--max %d)", async (max) => {
    await begin();
    const deliver = await interrupt();
    await putBack({ max });
    await deliver();
    await putBack();
    expect(await bothPartitions()).toBe("abcabcdd");
  });

  test.each([Infinity, 1])(
    "of up to %d records is not duplicated if it arrives just before the next run's first write",
    async (max) => {
      await begin();
      beforeProduce(await interrupt({ max }));
      await putBack();
      expect(await bothPartitions()).toBe("abcabcdd");
    },
  );

  test("is not repeated if it is appended, but not committed yet", async () => {
    await begin();
    const deliver = await interrupt();
    await deliver();
    holdHighWatermark();
    await putBack();
    vi.restoreAllMocks();
    expect(await bothPartitions()).toBe("abcabcdd");
  });

  test("does not replace another record that has the same sequence number", async () => {
    await begin();
    await putBack({ max: 3 });
    for (const offset of ["1", "2"]) await forge("mails", offset);
    const ask = () => Promise.resolve(true);
    await cluster.createTopic("mails-retry", [1]);
    const original = vi.spyOn(OriginalRecords.prototype, "of").mockResolvedValueOnce(null);
    const deliver = await interrupt({ to: "mails-retry", ask, max: 2 });
    original.mockRestore();
    beforeProduce(deliver);
    await putBack({ to: "mails-retry", ask });
    expect(await valuesIn("mails-retry")).toEqual(["b", "d", "c"]);
  });

  test("adds nothing if the resuming run is interrupted too", async () => {
    await begin();
    // The second run is killed while it fences the first, and the third after it has fenced both.
    const delayed = [await interrupt(), await interrupt(), await interrupt({}, 2)];
    await putBack();
    for (const deliver of delayed) await deliver();
    expect(await bothPartitions()).toBe("abcabcdd");
  });

  test("adds nothing in a later chunk, even if the producer's state has expired", async () => {
    await begin({
      settings: { "producer.id.expiration.ms": "1000", "producer.id.expiration.check.interval.ms": "500" },
    });
    const values = await addLetters(1_000);
    const deliver = await interrupt({}, 2);
    await cluster.sim.sleep(5_000);
    await putBack();
    await deliver();
    expect((await valuesIn("mails")).slice(1_003)).toEqual(["a", "b", "c", ...values]);
  });

  test("does not block the next run if its records were deleted before that run", async () => {
    await begin({ copies: true });
    await (
      await interrupt()
    )();
    await cluster.produce("mails", 0, ["x"]);
    await deleteRecords(6n);
    await putBack();
    expect(await bothPartitions()).toBe("xabcdd");
  });

  test("does not block the next run if its records were compacted before that run", async () => {
    await begin();
    const deliver = await interrupt();
    await deliver();
    await cluster.produce("mails", 0, ["x"]);
    const { read } = PartitionClient.prototype;
    vi.spyOn(PartitionClient.prototype, "read").mockImplementation(function (this: PartitionClient, where, from) {
      return read.call(this, where, where.topic === "mails" && from === 3 ? 6 : from);
    });
    expect((await putBack()).data).toMatchObject({ putBack: 3, left: 0 });
  });

  test("does not block the next run if the topic was recreated", async () => {
    await begin({ copies: true });
    await interrupt();
    await recreate("mails", [1, 2]);
    await putBack({ topics: ["mails"] });
    expect(await bothPartitions()).toBe("abcd");
  });
});

async function recreate(topic: string, leaders: readonly number[]) {
  await cluster.admin("DeleteTopics", { topics: [{ name: topic }], timeoutMs: 5_000 });
  await cluster.createTopic(topic, leaders);
}

/** Kills a run after its appends, before it commits their completion. */
async function killBeforeCommit(options: Partial<RedriveOptions>) {
  const { save } = RedriveCheckpoint.prototype;
  const spy = vi.spyOn(RedriveCheckpoint.prototype, "save").mockImplementation(function (
    this: RedriveCheckpoint,
    partition,
    position,
  ) {
    return position.ends.size === 0 ? Promise.reject(new Error("killed")) : save.call(this, partition, position);
  });
  const outcome = await outcomeOf(putBack(options));
  spy.mockRestore();
  return outcome;
}

const RETRY = { to: "retry", ask: () => Promise.resolve(true) };

/** A target topic whose end offset is above 0. */
async function beginWithRetry() {
  await begin();
  await cluster.createTopic("retry", [1]);
  await cluster.produce("retry", 0, ["1", "2"]);
}

describe("a redrive whose target topic changes", () => {
  test("stops if the topic is recreated, and the next run writes each record once", async () => {
    await beginWithRetry();
    beforeProduce(() => recreate("retry", [1]));
    const outcome = await killBeforeCommit(RETRY);
    await putBack(RETRY);
    expect((await valuesIn("retry")).join("")).toBe("abcd");
    expect(outcome).toMatch(/topic retry was deleted and recreated.*\nRun the command again to resume/);
  });

  test("writes nothing to a topic that is recreated during the confirmation", async () => {
    await beginWithRetry();
    const ask = () => recreate("retry", [1]).then(() => true);
    const outcome = await killBeforeCommit({ ...RETRY, ask });
    expect([outcome, await valuesIn("retry")]).toEqual([expect.stringContaining("recreated"), []]);
  });

  test("leaves no delayed request in a new epoch if the topic is recreated", async () => {
    await beginWithRetry();
    const { append } = PartitionClient.prototype;
    const spy = vi.spyOn(PartitionClient.prototype, "append");
    // The first request names the old topic id, and a retry in the new topic would be delayed.
    spy.mockImplementationOnce(async function (this: PartitionClient, ...given) {
      await append.call(this, given[0], [], given[2]);
      await recreate("retry", [1]);
      return append.apply(this, given);
    });
    const deliver = await interrupt(RETRY, 1, /killed|recreated/);
    await putBack(RETRY);
    await deliver();
    expect((await valuesIn("retry")).join("")).toBe("abcd");
  });

  test("writes each record once if the topic is recreated with fewer partitions between runs", async () => {
    await begin();
    await cluster.createTopic("retry", [1, 2]);
    await cluster.produce("retry", 0, ["1", "2"]);
    const first = await interrupt(RETRY);
    await recreate("retry", [1]);
    const second = await interrupt(RETRY, 1);
    await putBack(RETRY);
    for (const deliver of [first, second]) await deliver();
    expect((await valuesIn("retry")).join("")).toBe("abcd");
  });

  test("finishes an interrupted chunk with its partition count, and then uses the added partitions", async () => {
    await begin();
    await cluster.createTopic("retry", [1]);
    await putBack({ ...RETRY, max: 3 });
    const deliver = await interrupt(RETRY);
    const topics = [{ name: "retry", count: 2, assignments: null }];
    await cluster.admin("CreatePartitions", { topics, timeoutMs: 5_000 });
    await cluster.produce("mails", 1, ["e"]);
    await cluster.work("mailers", "mails", 1, REJECT);
    await cluster.archivedUpTo("mailers", 2, 1);
    await putBack(RETRY);
    await deliver();
    expect([await valuesIn("retry"), await valuesIn("retry", 1)]).toEqual([["a", "b", "c", "d"], ["e"]]);
  });

  test("requires confirmation before it resumes with a different --to", async () => {
    await beginWithRetry();
    const deliver = await interrupt(RETRY);
    await expect(putBack()).rejects.toThrow("nothing was republished");
    expect(warnings.at(-1)).toContain("an interrupted redrive was writing to retry");
    await putBack(RETRY);
    await deliver();
    expect([await bothPartitions(), (await valuesIn("retry")).join("")]).toEqual(["abcd", "12abcd"]);
  });
});

/** Saves only what version 0.5.0 saves, which is also what it reads of today's progress. */
async function asVersion050<T>(run: () => Promise<T>): Promise<T> {
  const { commit } = GroupLock.prototype;
  const spy = vi.spyOn(GroupLock.prototype, "commit").mockImplementation(function (this: GroupLock, offset) {
    return commit.call(this, { ...offset, metadata: offset.metadata?.match(/^run-\d+| \S+-\d+@\d+/g)?.join("") ?? "" });
  });
  return run().finally(() => spy.mockRestore());
}

describe("an interrupted redrive of version 0.5.0", () => {
  test("is not repeated if its request arrived before the next run", async () => {
    await begin();
    const deliver = await asVersion050(() => interrupt({ max: 2 }));
    await deliver();
    expect((await putBack()).data).toMatchObject({ putBack: 2, repeated: 2 });
    expect(await bothPartitions()).toBe("abcabcdd");
  });

  test("is not duplicated if its delayed request arrives just before the next run's first write", async () => {
    await begin();
    beforeProduce(await asVersion050(interrupt));
    await putBack();
    expect(await bothPartitions()).toBe("abcabcdd");
  });

  test.each([Infinity, 1])("adds nothing after the next run (--max %d)", async (max) => {
    await begin();
    const deliver = await asVersion050(interrupt);
    await putBack({ max });
    await deliver();
    await putBack();
    expect(await bothPartitions()).toBe("abcabcdd");
  });

  test("adds nothing if the resuming run is interrupted too", async () => {
    await begin();
    const delayed = [await asVersion050(interrupt), await interrupt()];
    await putBack();
    for (const deliver of delayed) await deliver();
    expect(await bothPartitions()).toBe("abcabcdd");
  });

  test("is not repeated if its batch is appended, but not committed yet", async () => {
    await begin();
    const deliver = await asVersion050(interrupt);
    await deliver();
    holdHighWatermark();
    await putBack();
    vi.restoreAllMocks();
    expect(await bothPartitions()).toBe("abcabcdd");
  });

  test.each([false, true])("adds nothing in a later chunk (earlier chunk deleted: %s)", async (isDeleted) => {
    await beginWithRetry();
    const values = await addLetters(1_000);
    const deliver = await asVersion050(() => interrupt(RETRY, 1));
    if (isDeleted) await deleteRecords(1_002n, "retry");
    await putBack(RETRY);
    await deliver();
    expect((await valuesIn("retry")).slice(isDeleted ? 0 : 1_002)).toEqual(values.slice(-4));
  });

  test.each([
    [7, 0],
    [7, 9],
    [2, 0],
  ])("is not repeated in a recreated topic (saved offset %d, %d later records)", async (saved, later) => {
    await begin();
    await cluster.createTopic("retry", [1]);
    // Version 0.5.0 saves the old topic's end offset, and then writes to the new topic from offset 0.
    const { offset } = PartitionClient.prototype;
    const spy = vi.spyOn(PartitionClient.prototype, "offset");
    spy.mockImplementation(function (this: PartitionClient, where, which) {
      return where.topic === "retry" ? Promise.resolve(saved) : offset.call(this, where, which);
    });
    await asVersion050(() => killBeforeCommit(RETRY));
    spy.mockRestore();
    await cluster.produce("retry", 0, [..."x".repeat(later)]);
    await putBack(RETRY);
    expect((await valuesIn("retry")).join("")).toBe(`abcd${"x".repeat(later)}`);
  });
});
