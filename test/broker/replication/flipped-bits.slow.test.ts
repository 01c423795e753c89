/**
 * A flipped bit outside a batch's checksum, in a whole cluster. test/broker/log/flipped-bits.slow.test.ts covers all
 * bits.
 */
import { afterEach, expect, test } from "vitest";
import { DamagedCluster } from "./damaged-cluster.js";

let stage: DamagedCluster;
afterEach(async () => {
  expect(stage.faults).toEqual([]);
  await stage.end();
});

const VALUES = ["a", "b", "c", "d", "e", "f"];
const RECORDS = VALUES.map((value, i) => `${i}:${value}`);
const FIELDS = {
  "base offset": { byte: 7, bit: 3 },
  "high base offset": { byte: 0, bit: 6 },
  length: { byte: 11, bit: 1 },
  "leader epoch": { byte: 13, bit: 0 },
} as const;

async function expectRepaired(replicas: readonly number[], written: Buffer): Promise<void> {
  expect(await stage.read()).toEqual(RECORDS);
  await stage.until("all replicas are as written", () => replicas.every((id) => stage.bytesOf(id).equals(written)));
  await stage.inSync(replicas.length);
}

test.each([
  ["base offset", 2],
  ["high base offset", -1],
  ["length", 0],
  ["leader epoch", 3],
] as const)(
  "a leader detects a wrong %s when a follower fetches, and the batch comes from another replica",
  async (field, batch) => {
    stage = await DamagedCluster.make(4);
    const [leader = 0, other = 0, behind = 0] = await stage.create(3);
    await stage.stopNode(behind);
    await stage.write(...VALUES);
    const written = stage.bytesOf(other);
    stage.flip(leader, { batch, ...FIELDS[field] });
    await stage.startNode(behind);
    await expectRepaired([leader, other, behind], written);
  },
);

test.each([
  ["leader epoch", "kill"],
  ["leader epoch", "clean"],
  ["base offset", "kill"],
] as const)(
  "the last batch of the first replica to return has a wrong %s, after %s: no other replica loses it",
  async (field, how) => {
    stage = await DamagedCluster.make(5);
    const [first = 0, second = 0] = await stage.create(2, [["min.insync.replicas", "2"]]);
    await stage.write(...VALUES);
    const written = stage.bytesOf(second);
    await stage.stopNode(first, how);
    await stage.stopNode(second, how);
    stage.flip(first, { batch: -1, ...FIELDS[field] });
    await stage.startNode(first);
    await stage.world.clock.sleep(2_000);
    await stage.startNode(second);
    await stage.inSync(2);
    await expectRepaired([first, second], written);
  },
);

test("a follower whose last batch has an epoch that its leader reaches only later fetches it again", async () => {
  stage = await DamagedCluster.make(5);
  const [first = 0, second = 0, third = 0] = await stage.create(3);
  await stage.write(...VALUES.slice(0, 4));
  await stage.stopNode(third);
  await stage.write("e");
  await stage.stopNode(first);
  await stage.write("f");
  expect(stage.partition()).toMatchObject({ leader: second, leaderEpoch: 1 });
  stage.flip(third, { batch: -1, byte: 15, bit: 0 });
  await stage.startNode(third);
  await stage.inSync(2);
  await expectRepaired([second, third], stage.bytesOf(second));
});

test.each(["kill", "clean"] as const)(
  "a follower fetches a batch with an impossible epoch again, even if the next batch is corrupt, after %s",
  async (how) => {
    stage = await DamagedCluster.make(5);
    const [leader = 0, other = 0, follower = 0] = await stage.create(3);
    await stage.write(...VALUES);
    await stage.stopNode(follower, how);
    stage.flip(follower, { batch: 2, ...FIELDS["leader epoch"] });
    stage.flip(follower, { batch: 3, byte: 65, bit: 0 });
    await stage.startNode(follower);
    await expectRepaired([leader, other, follower], stage.bytesOf(leader));
  },
);

test("the only copy leads in spite of an impossible epoch, and serves all but that batch", async () => {
  stage = await DamagedCluster.make(1);
  await stage.create(1);
  await stage.write(...VALUES);
  await stage.stopNode(1);
  stage.flip(1, { batch: -1, ...FIELDS["leader epoch"] });
  await stage.startNode(1);
  await stage.write("g");
  await expect(stage.read()).rejects.toThrow(/CORRUPT_MESSAGE|corrupt|damaged/);
  expect(await stage.read(6)).toEqual(["6:g"]);
});

test("a leader that found corruption as the only replica is repaired by a returning replica, without another read", async () => {
  stage = await DamagedCluster.make(5);
  const [first = 0, second = 0] = await stage.create(2);
  await stage.write(...VALUES);
  await stage.stopNode(first);
  await stage.stopNode(second, "clean");
  await stage.startNode(second); // after a restart, existing batches are verified when they are read
  await stage.inSync(1);
  stage.flip(second, { batch: 2, byte: 65, bit: 0 });
  await expect(stage.read()).rejects.toThrow("KAFKA_STORAGE_ERROR");
  await stage.startNode(first);
  await stage.until("the leader is repaired", () => stage.bytesOf(second).equals(stage.bytesOf(first)));
  await stage.inSync(2);
  await expectRepaired([first, second], stage.bytesOf(first));
});
