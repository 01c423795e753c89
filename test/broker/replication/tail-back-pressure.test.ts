/** The leader's side of tail replication, against a follower and a connection that the test controls. */
import { afterEach, expect, test } from "vitest";
import { DELIVERY_MIN_BYTES, PushWindow } from "../../../src/broker/replication/push-window.js";
import { decodeDelivery } from "../../../src/protocol/wire/internal/tail-replication-frames.js";
import { HandCluster } from "./brokers.js";

const LENGTH_BYTES = 4;
let cluster: HandCluster;
afterEach(() => cluster.end());

/** Each partition's slot number equals its partition number. */
async function stage(partitions: number, windowBytes = 0) {
  cluster = await HandCluster.make([1, 2]);
  const topicId = cluster.topic("t", { replicas: [1, 2], partitions });
  const { manager } = cluster.broker(1);
  const replicaEpoch = cluster.broker(2).coordination.brokerEpoch ?? -1n;
  cluster.kill(2);
  const led = () => [...manager.held].filter(({ role }) => role.name === "leader");
  await cluster.until(() => led().length === partitions, "broker 1 leads");
  /** `deliveries` lists the slots with records in each frame. Each such frame congests the connection. */
  const link = { isCongested: false, deliveries: [] as number[][] };
  const feed = manager.feedTail({
    isCongested: () => link.isCongested,
    onDelivered: () => undefined,
    proves: () => true,
    send(parts, release) {
      const delivery = decodeDelivery(Buffer.concat(parts).subarray(LENGTH_BYTES));
      const slots = (delivery?.partitions ?? []).flatMap(({ slot, records }) => (records?.length ? [slot] : []));
      release?.();
      if (slots.length === 0) return;
      link.deliveries.push(slots);
      link.isCongested = true;
    },
  });
  const at = { replicaId: 2, replicaEpoch, topicId, leaderEpoch: 0, end: 0, lastEpoch: -1, logStart: 0 };
  const attached = led().map(({ partition }) => ({ ...at, slot: partition, partition, maxBytes: 1 << 20 }));
  feed.onReport({ attached, detached: [], synced: [], windowBytes });
  const settle = () => cluster.sim.sleep(200);
  await settle();
  return {
    link,
    committed: () => manager.replica(topicId, 0)?.highWatermark,
    detach: (slot: number) => feed.onReport({ attached: [], detached: [slot], synced: [], windowBytes }),
    append: (partition: number, bytes = 10) =>
      cluster.produce(1, topicId, ["x".repeat(bytes)], { acks: 1, partition }).then(settle),
    drain: () => ((link.isCongested = false), feed.onDrain(), settle()),
    report: (slot: number, end: number, granted = windowBytes) => (
      feed.onReport({ attached: [], detached: [], synced: [{ slot, end }], windowBytes: granted }),
      settle()
    ),
  };
}

test("a congested connection gets no records until it has drained", async () => {
  const { link, append, drain } = await stage(1);
  link.isCongested = true;
  await append(0);
  expect(link.deliveries).toEqual([]);
  await drain();
  expect(link.deliveries).toEqual([[0]]);
});

test("a follower that grants no flow-control window gets a partition's next push after syncing the last", async () => {
  const { link, append, drain, report } = await stage(1);
  await append(0);
  await drain();
  await append(0);
  expect(link.deliveries).toEqual([[0]]);
  await report(0, 1);
  expect(link.deliveries).toEqual([[0], [0]]);
});

test("a backlog is sent in deliveries of about 1 MiB, and a busy partition does not overtake the others", async () => {
  const { link, append, drain, report } = await stage(4);
  link.isCongested = true;
  for (const partition of [0, 1, 2, 3, 0]) await append(partition, 600_000);
  await drain();
  await report(0, 1);
  await drain();
  await drain();
  expect(link.deliveries).toEqual([[0, 1], [2, 3], [0]]);
});

/** The window has space for four small deliveries. `offer` appends to each partition, and returns the slots that got records. */
async function stageWindow() {
  const staged = await stage(3, 4 * DELIVERY_MIN_BYTES);
  const offer = async (...partitions: number[]) => {
    await staged.drain();
    for (const partition of partitions) await staged.append(partition).then(staged.drain);
    return staged.link.deliveries.splice(0).flat();
  };
  return { ...staged, offer };
}

test("a partition uses half of the flow-control window; a sync report commits and frees only its offsets", async () => {
  const { offer, report, committed } = await stageWindow();
  expect(await offer(0, 0, 0)).toEqual([0, 0]);
  await report(0, 1);
  expect(committed()).toBe(1);
  expect(await offer(0)).toEqual([0]);
});

test("a full flow-control window allows one push per partition, and a detached partition frees its share", async () => {
  const { offer, detach } = await stageWindow();
  expect(await offer(0, 0, 1, 1, 2, 2)).toEqual([0, 0, 1, 1, 2]);
  detach(0);
  expect(await offer(2)).toEqual([2]);
});

test("a follower that withdraws its flow-control window gets no push until it has synced earlier ones", async () => {
  const { offer, report } = await stageWindow();
  await offer(0, 0, 0);
  await report(0, 1, 0);
  expect(await offer(0)).toEqual([]);
  await report(0, 2, 0);
  expect(await offer()).toEqual([0]);
});

test.each([3, 1.5, NaN])(
  "a follower's report of the invalid end offset %d commits nothing when two records were sent",
  async (end) => {
    const { offer, report, committed } = await stageWindow();
    await offer(0, 0, 0);
    await report(0, end);
    expect(committed()).toBe(0);
  },
);

test("a backlog is pushed up to the flow-control window without another append or follower report", async () => {
  const { link, append, drain } = await stage(1, 4 << 20);
  link.isCongested = true;
  for (let i = 0; i < 2; i++) await append(0, 600_000);
  await drain().then(drain);
  expect(link.deliveries).toEqual([[0], [0]]);
});

test.each([-1, 0.5, 2, NaN])("a report of the unsent offset %s is not counted and fails no assertion", async (end) => {
  const { append, report, committed } = await stage(1);
  await append(0);
  await report(0, end);
  expect(committed()).toBe(0);
});

test("a flow-control window whose count of bytes in flight is wrong fails an assertion", () => {
  const window = { grantedBytes: 0, usedBytes: 0 };
  const inFlight = new PushWindow(window);
  inFlight.add(1, 1_000);
  window.usedBytes--;
  expect(() => inFlight.release(1)).toThrow("bytes in flight");
});
