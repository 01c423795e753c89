/** `kontiki perf` against three nodes in simulated time, where every duration is known. */
import { afterAll, beforeAll, expect, test } from "vitest";
import { alterQuotas, deleteQuotas } from "../../../src/tools/access/quotas.js";
import type { KafkaClient } from "../../../src/client/cluster/kafka-client.js";
import { createTopic, deleteTopic } from "../../../src/tools/cluster/topics.js";
import { boundsOf } from "../../../src/tools/groups/lag.js";
import type { PerfOptions } from "../../../src/tools/perf/options.js";
import { perf } from "../../../src/tools/perf/perf.js";
import type { TestResult } from "../../../src/tools/perf/json-test-result.js";
import { LiveCluster } from "../../node/live-cluster.js";
import { USUAL } from "./options.js";

let live: LiveCluster;
beforeAll(async () => void (live = await LiveCluster.start(3)));
afterAll(() => live.end());

const SMALL: PerfOptions = { ...USUAL, size: 100, batchSize: 2_000, warmUp: 100, partitions: 3 };
const asking = <T>(run: (client: KafkaClient) => Promise<T>) => live.withClient(1, run);

/** @param meanwhile called once, shortly after the first measured phase starts; returning true simulates Ctrl-C */
async function measure(more: Partial<PerfOptions>, meanwhile: () => boolean | void = () => undefined) {
  let [isCalled, isStopped] = [false, false];
  const show = (text: () => string) => {
    if (isCalled || text().includes("warming up")) return;
    isCalled = true;
    isStopped = meanwhile() === true;
  };
  const around = { line: { show, warn: () => undefined }, isStopped: () => isStopped, busyMs: () => 0 };
  const result = await asking((client) => perf(client, { ...SMALL, ...more }, around));
  const { tests, topic } = result.data as { tests: TestResult[]; topic: { name: string } };
  return { ...result, tests, topic: topic.name, first: tests[0] ?? expect.fail("a test has run") };
}

const stored = async (topic: string) =>
  [...(await asking((client) => boundsOf(client, topic, null))).values()].reduce((sum, { end }) => sum + end, 0);
const removed = (topic: string) => live.until("the topic is gone", () => live.image.topic(topic) === null);
const healed = () => live.until("all nodes serve", () => [1, 2, 3].every((id) => live.isReady(id)));

test("perf runs its produce, consume and end-to-end tests, and leaves no topic behind", async () => {
  const { tests, text, topic, exitCode } = await measure({ records: 200, duration: 500 });
  expect(tests.map(({ test: name }) => name)).toEqual(["produce", "consume", "end-to-end"]);
  expect(tests[0]).toMatchObject({ records: 200, bytes: 20_000, endedBy: "records", errors: {} });
  expect(tests[1]?.records).toBeGreaterThanOrEqual(200);
  expect(tests[2]).toMatchObject({ records: 200, askedRate: 1_000, missing: 0, unsent: 0 });
  expect(text).toMatch(/\nTEST +RECORDS +RECORDS\/S +MIB\/S +P50 +P95 +P99 +P99\.9 +MAX\nproduce +200 /);
  expect(exitCode).toBe(0);
  await removed(topic);
});

test.each([
  { acks: "all", compression: "zstd", connections: 2 },
  { acks: "1", compression: "gzip" },
  { acks: "0", compression: "lz4" },
] as const)("the reported counts match the log, with %j", async (how) => {
  const { tests, topic } = await measure({
    ...how,
    records: 60,
    warmUp: 0,
    keep: true,
    tests: ["produce", "end-to-end"],
  });
  expect(tests.map(({ records }) => records)).toEqual([60, 60]);
  expect(await stored(topic)).toBe(120);
  await asking((client) => deleteTopic(client, topic));
});

test("the warm-up is written but not counted, and the total stays within --max-bytes", async () => {
  const { first, text, topic } = await measure({ tests: ["produce"], maxBytes: 50_000, keep: true });
  const all = await stored(topic);
  expect(all).toBeGreaterThan(first.records);
  expect((all * first.wireBytes) / first.records).toBeLessThanOrEqual(50_000);
  expect(text).toContain("note: produce: ended at the limit of 48.8 KiB");
  await asking((client) => deleteTopic(client, topic));
});

test("a topic that takes the temporary topic's name is neither written to nor removed", async () => {
  let recreated: Promise<unknown> | undefined;
  const recreate = async (client: KafkaClient) => {
    await deleteTopic(client, "reused");
    await createTopic(client, "reused", { partitions: 3, replicas: 3 });
  };
  const options = { topic: "reused", tests: ["produce"], rate: { records: 10 }, duration: 3_000 } as const;
  const { exitCode } = await measure(options, () => void (recreated = asking(recreate)));
  await recreated;
  await live.sim.sleep(1_000);
  expect(await stored("reused")).toBe(0);
  expect(exitCode).toBe(1);
  await asking((client) => deleteTopic(client, "reused"));
});

test("an existing topic is written to only on explicit request, and never removed", async () => {
  await asking((client) => createTopic(client, "orders", { partitions: 2, replicas: 3, configs: [] }));
  const { partitions: _, ...usual } = SMALL;
  const run = (more: Partial<PerfOptions>) =>
    asking((client) => {
      const around = { line: { show: () => 0, warn: () => 0 }, isStopped: () => false, busyMs: () => 0 };
      return perf(client, { ...usual, topic: "orders", warmUp: 0, ...more }, around);
    });
  for (const tests of [USUAL.tests, ["produce"], ["end-to-end"]] as const)
    await expect(run({ tests })).rejects.toThrow(/^topic orders exists.*nothing was written/);
  await expect(run({ tests: ["consume"] })).rejects.toThrow("topic orders has no records");
  await expect(run({ tests: ["consume"], topic: "order" })).rejects.toThrow("it does not exist");
  await run({ tests: ["produce"], records: 70, writeToExisting: true });
  expect((await run({ tests: ["consume"] })).data).toMatchObject({ tests: [{ records: 70, endedBy: "end" }] });
  expect(await stored("orders")).toBe(70);
});

test("a rejected run says what to change, and leaves no topic", async () => {
  const refused = measure({ topic: "tight", config: [["max.message.bytes", "500"]] });
  await expect(refused).rejects.toThrow(/MESSAGE_TOO_LARGE.*lower --batch-size/);
  await removed("tight");
});

test("Ctrl-C prints the results so far, and leaves no topic", async () => {
  const { tests, first, topic, exitCode } = await measure({ rate: { records: 100 } }, () => true);
  expect([tests.length, first.endedBy, exitCode]).toEqual([1, "stopped", 130]);
  expect(first.records).toBeGreaterThan(10);
  await removed(topic);
});

test("a pause of the cluster adds to the latency of every record that was due during it", async () => {
  const machines = live.cluster.nodes.map(({ machine }) => machine);
  const { first } = await measure({ tests: ["produce"], rate: { records: 200 }, duration: 1_500, inFlight: 1 }, () => {
    for (const one of machines) one.freeze();
    live.world.clock.after(300, () => machines.forEach((one) => one.resume()));
  });
  // The pause delays a fifth of the records, although only three of them were in flight.
  expect(first.records).toBe(300);
  expect(first.latencyMs?.p95).toBeGreaterThan(200);
  expect(first.latencyMs?.p50).toBeLessThan(100);
});

test("throttling is counted, and a missed target rate is reported", async () => {
  await asking((client) => alterQuotas(client, { "client-id": "kontiki-cli" }, { producer_byte_rate: 1_024 }));
  const { first, text } = await measure({ tests: ["produce"], rate: { records: 600 }, duration: 1_000, size: 200 });
  await asking((client) => deleteQuotas(client, { "client-id": "kontiki-cli" }));
  expect(first.throttled).toBeGreaterThan(0);
  expect(first.records + first.unsent).toBe(600);
  expect(text).toMatch(/a quota throttled \d+ requests?[^]*600 records\/s was not reached[^]*were never sent/);
});

test.each(["killed", "frozen"])(
  "a leader that is %s during the run causes retries, but loses no record",
  async (how) => {
    await healed();
    const node = live.cluster.node(how === "killed" ? 1 : 2); // node 1 is the command's bootstrap broker
    const { first, text, topic } = await measure(
      { tests: ["end-to-end"], rate: { records: 40 }, duration: 4_000 },
      () => (how === "killed" ? live.down(node.id) : node.machine.freeze()),
    );
    expect(first).toMatchObject({ records: 160, missing: 0, unsent: 0 });
    expect(first.retries).toBeGreaterThan(0);
    expect(text).toMatch(/errors: .*connection lost[^]*1 partition changed leader/);
    if (how === "killed") node.start();
    else node.machine.resume();
    await removed(topic);
  },
);
