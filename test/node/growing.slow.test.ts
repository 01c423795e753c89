/**
 * A quorum grows from 1 to 5 voters and shrinks back to 1 while records are written. Only the added and removed nodes
 * are started and stopped.
 */
import { afterEach, beforeEach, expect, test } from "vitest";
import { consume } from "../../src/tools/records/consume.js";
import { produce } from "../../src/tools/records/produce.js";
import { setVoters } from "../../src/tools/voters/set-voters.js";
import { createTopic } from "../../src/tools/cluster/topics.js";
import { removeVoter } from "../../src/tools/voters/change-voters.js";
import { listVoters } from "../../src/tools/voters/list-voters.js";
import { PodSet } from "./pod-set.js";

let pods: PodSet;
beforeEach(async () => void (pods = await PodSet.make()));
afterEach(() => pods.end());

const votersOf = (id: number) =>
  pods.pods
    .get(id)
    ?.controller?.quorum.voters()
    .map((one) => one.id)
    .sort();

test("a quorum goes through 1, 3, 5, 3 and 1 voters without losing an acknowledged record", async () => {
  await pods.start(0, 1);
  await pods.ready(0);
  const client = await pods.connect(0);
  await createTopic(client, "t", { partitions: 1, replicas: 1, configs: [] });

  let isOver = false;
  async function* lines() {
    for (let i = 0; !isOver; i++) {
      yield Buffer.from(`${i}\n`);
      await pods.sim.sleep(5);
    }
  }
  const gaps = { longestMs: 0, lastMs: pods.sim.nowMs, records: 0 };
  const producer = await pods.connect(0);
  const producing = produce(producer, "t", lines(), {
    keySeparator: null,
    onProgress: (records) => {
      gaps.longestMs = Math.max(gaps.longestMs, pods.sim.nowMs - gaps.lastMs);
      gaps.lastMs = pods.sim.nowMs;
      gaps.records = records;
    },
  });

  const notes: string[] = [];
  const set = (...ids: readonly number[]) =>
    setVoters(client, ids, { waitMs: 30_000, note: (text) => notes.push(text) });
  const grown = set(0, 1, 2); // The change is requested before the new nodes have started.
  for (const id of [1, 2]) await pods.start(id, 3);
  expect((await grown).text).toContain("nodes 0, 1, 2 vote");
  for (const id of [3, 4]) await pods.start(id, 5);
  await set(0, 1, 2, 3, 4);
  expect(votersOf(4)).toEqual([0, 1, 2, 3, 4]);
  await set(0, 1, 2);
  await set(0);
  expect(notes.join("\n")).toMatch(/waiting for node 1, which is not replicating the metadata log yet/);
  for (const id of [1, 2, 3, 4]) await pods.stop(id);
  expect((await set(0)).text).toBe("node 0 votes");
  expect((await listVoters(client, () => undefined)).data).toMatchObject({
    leader: 0,
    members: [{ id: 0, role: "leader" }],
  }); // The removed nodes are no longer listed as members.

  isOver = true;
  expect((await producing).data).toMatchObject({ records: gaps.records });
  const read: string[] = [];
  await consume(
    client,
    "t",
    { from: "beginning", follow: false },
    {
      show: async (records) => void read.push(...records.map((one) => Buffer.from(one.value ?? []).toString())),
      note: () => undefined,
    },
  );
  expect(read).toEqual(Array.from({ length: gaps.records }, (_, i) => String(i)));
  expect(gaps.longestMs).toBeLessThan(5_000);
  expect(pods.faults).toEqual([]);
  for (const one of [client, producer]) one.close();
}, 90_000);

test("removing the leader is reported as successful, whichever broker received the request", async () => {
  await Promise.all([0, 1, 2].map((id) => pods.start(id, 3)));
  await pods.ready(0, 1, 2);
  for (let i = 0; i < 12; i++) {
    const leader = pods.leader() ?? 0;
    const client = await pods.connect((leader + 1 + (i % 2)) % 3);
    expect((await removeVoter(client, leader)).text, `round ${i}`).toContain(
      `node ${leader} is no longer a voter: 2 voters`,
    );
    await setVoters(client, [0, 1, 2], { waitMs: 30_000, note: () => undefined });
    client.close();
  }
}, 60_000);

test("a broker started with one voter finds the voters added later, after the original voter is gone", async () => {
  await pods.start(0, 1);
  const { broker } = await pods.start(100, 1);
  await pods.ready(0, 100);
  for (const id of [1, 2]) await pods.start(id, 3);
  const client = await pods.connect(100);
  await setVoters(client, [0, 1, 2], { waitMs: 30_000, note: () => undefined });
  await pods.sim.sleep(1_000); // By then, a heartbeat has delivered the new voters to the broker.
  pods.kill(0);
  await pods.until("another one leads", () => pods.leader() !== null);
  await pods.until("the broker is with it", () => broker.isReady());
  await createTopic(client, "late", { partitions: 1, replicas: 1, configs: [] });
  await pods.sim.sleep(1_000);
  expect((await client.metadata(["late"])).topics).toMatchObject([{ name: "late", errorCode: 0 }]);
  client.close();
}, 60_000);
