/**
 * Brokers are added and drained while clients write, in simulated time. The commands run on a separate machine, as an
 * operator would run them, and the history of all clients is checked at the end.
 */
import { expect, test } from "vitest";
import { balanceBrokers } from "../../../src/tools/reassign/balance.js";
import { ClusterClient } from "../../../src/client/cluster/cluster-client.js";
import { drainBrokers, drainMoves, uncordon } from "../../../src/tools/reassign/drain.js";
import { KafkaClient } from "../../../src/client/cluster/kafka-client.js";
import { moveTopic } from "../../../src/tools/reassign/move-topic.js";
import { status } from "../../../src/tools/cluster/status.js";
import { setVoters } from "../../../src/tools/voters/set-voters.js";
import { operated, plan, producer, shape, throttles } from "../../cli/operated.js";
import { clusterState } from "../../../src/tools/reassign/cluster-state.js";

test("scaling from three brokers to six and back loses no acknowledged record", async () => {
  const notes: string[] = [];
  const topics = ["a", "b"].map((name) => ({ name, partitions: 6, replicas: 3, configs: {} }));
  const reader = {
    kind: "reader",
    name: "reads a",
    topic: "a",
    maxWaitMs: 200,
    isolation: "read-uncommitted",
  } as const;
  const result = await operated(
    plan("three to six to three", 6, { topics, clients: [producer("a"), producer("b"), reader] }, 100_000),
    async (client) => {
      await drainBrokers(client, [4, 5, 6]); // empties brokers 4 to 6, as if they had just joined
      const three = await shape(client);
      expect(three).toMatchObject({ held: [12, 12, 12, 0, 0, 0], cordoned: [4, 5, 6] });

      await uncordon(client, [4, 5, 6]);
      const planned = await balanceBrokers(client, { dryRun: true });
      expect(planned.data).toMatchObject({ replicas: 18 });
      expect((await shape(client)).held).toEqual(three.held);
      await balanceBrokers(client, { throttle: 1_000_000 });
      expect(await shape(client)).toMatchObject({ held: [6, 6, 6, 6, 6, 6], cordoned: [] });

      const drained = await drainBrokers(client, [4, 5, 6], {
        throttle: 200_000,
        everyMs: 500,
        note: (text) => notes.push(text),
      });
      expect(drained.text).toMatch(
        /^BROKER.*\nbrokers 4, 5, 6 are drained and get no new replicas: \d+ partitions moved$/s,
      );
      expect(await shape(client)).toEqual({ held: [12, 12, 12, 0, 0, 0], cordoned: [4, 5, 6], factors: new Set([3]) });
      expect((await drainBrokers(client, [4, 5, 6])).data).toEqual({ brokers: [4, 5, 6], moved: 0, left: 0 });
    },
  );
  expect(notes[0]).toMatch(/^moving \d+ partitions off brokers 4, 5, 6$/);
  expect(notes[1]).toMatch(/^\d+ of \d+ partitions moved, [\d.]+ [KM]iB of [\d.]+ [KM]iB, [\d.]+ ([KM]iB|bytes)\/s/);
  expect(result.acknowledged.all).toBeGreaterThan(10_000);
  expect(result.troubles).toEqual([]); // every record was acknowledged, some after a retry because a leader had moved
}, 180_000);

test.each(["by the command", "leader", "follower"] as const)(
  "a throttled move takes the time that its size and rate imply, and does not delay clients: %s",
  async (side) => {
    const [rate, written] = [200_000, 50_000];
    const own = side !== "by the command";
    const topics = [
      {
        name: "t",
        partitions: 1,
        replicas: 1,
        configs: own ? { [`${side}.replication.throttled.replicas`]: "*" } : {},
      },
    ];
    const clients = [
      producer("t", { recordsPerBatch: 10, recordBytes: 1_000, everyMs: (10 * 1_000 * 1_000) / written }),
    ];
    let [bytes, tookMs] = [0, 0];
    const planned = plan(`throttled ${side}`, 2, { topics, clients }, 60_000);
    const settings = own
      ? { ...planned.settings, [`${side}.replication.throttled.rate`]: String(rate) }
      : planned.settings;
    await operated({ ...planned, settings }, async (client, world) => {
      await world.clock.sleep(25_000);
      const talk = new ClusterClient(client);
      const { partitions } = await clusterState(talk);
      const [one] = partitions.filter(({ topic }) => topic === "t");
      bytes = one?.bytes ?? 0;
      const begunMs = world.clock.nowMs();
      await moveTopic(client, "t", {
        to: [one?.replicas[0] === 1 ? 2 : 1],
        replicas: null,
        throttle: own ? null : rate,
        wait: true,
        note: () => undefined,
      });
      tookMs = world.clock.nowMs() - begunMs;
      talk.close();
    });
    expect(bytes).toBeGreaterThan(1_000_000);
    expect(tookMs).toBeGreaterThan((bytes / rate - 1.5) * 1_000);
    // records written during the move are copied too
    expect(tookMs).toBeLessThan((bytes / (rate - written) + 3) * 1_000);
  },
);

test("an interrupted drain resumes, a cancelled one is undone, and an impossible one changes nothing", async () => {
  const topics = [{ name: "t", partitions: 6, replicas: 2, configs: {} }];
  await operated(
    plan("cut off", 3, { topics, clients: [producer("t", { recordsPerBatch: 10, recordBytes: 1_000 })] }, 90_000),
    async (client, world, run) => {
      const before = await shape(client);
      const refused = (ids: readonly number[]) =>
        drainBrokers(client, ids).then(
          () => "done",
          (error: unknown) => String(error),
        );
      expect(await refused([2, 3])).toContain("t has 2 replicas of each partition, and only 1 broker would remain (1)");
      expect(await refused([3, 9])).toContain("broker 9 does not exist; the brokers are 1, 2, 3");
      expect(await shape(client)).toEqual(before);

      const other = run.sim.machine("cut off").start({ name: "cut off" }).world({ role: "operator" });
      const cut = async () =>
        void (await drainBrokers(await KafkaClient.connect(other, run.cluster.bootstrap, 30_000), [3], {
          throttle: 10_000,
        }));
      other.clock.soon(() => other.own(cut(), "a drain"));
      await world.clock.sleep(4_000);
      run.sim.machine("cut off").crash();
      const slow = await throttles(client);
      expect(slow).toContain("t leader.replication.throttled.replicas");
      expect(slow).toContain("3 follower.replication.throttled.rate");
      expect((await drainBrokers(client, [3])).text).toContain("broker 3 is drained and gets no new replicas");
      expect(await shape(client)).toMatchObject({ held: [6, 6, 0], cordoned: [3] });
      expect(await throttles(client)).toEqual([]);

      await uncordon(client, [3]);
      await balanceBrokers(client);
      expect((await drainBrokers(client, [3], { throttle: 10_000, wait: false })).data).toMatchObject({ left: 4 });
      const back = await drainBrokers(client, [3], { cancel: true });
      expect(back.text).toBe(
        '4 partitions stay on broker 3, which gets new replicas again; completed moves are not reverted\nnote: the preferred leaders may have changed: "kontiki brokers balance" evens them out',
      );
      expect(await shape(client)).toMatchObject({ held: [4, 4, 4], cordoned: [] });
      expect(await throttles(client)).toEqual([]);
    },
  );
});

test("a leaderless partition cannot move, and a move begun by an earlier run keeps its target", () => {
  const brokers = [1, 2, 3].map((id) => ({ id, rack: null, disk: null, isUp: true, isCordoned: id === 3 }));
  const one = { topic: "t", partition: 0, bytes: 10, leader: 1, adding: [], removing: [], replicas: [1, 3] };
  expect(drainMoves({ brokers, partitions: [one] }, new Set([3]))).toMatchObject([
    { before: [1, 3], replicas: [1, 2] },
  ]);
  expect(
    drainMoves({ brokers, partitions: [{ ...one, replicas: [1, 2], adding: [2], removing: [3] }] }, new Set([3])),
  ).toMatchObject([{ before: [1, 3], replicas: [1, 2] }]);
  expect(drainMoves({ brokers, partitions: [{ ...one, replicas: [1, 2] }] }, new Set([3]))).toEqual([]);
  expect(() => drainMoves({ brokers, partitions: [{ ...one, leader: -1 }] }, new Set([3]))).toThrow(
    "t-0 cannot move without a leader: start the brokers that hold it",
  );
});

test("status reports replicas and voters that share a rack, and its advice repairs both", async () => {
  const topics = [{ name: "t", partitions: 4, replicas: 3, configs: {} }];
  const racked = {
    ...plan("shared racks", 4, { topics, clients: [producer("t")] }, 40_000),
    racks: ["a", "a", "b", "c"],
  };
  await operated(racked, async (client) => {
    await moveTopic(client, "t", { to: [1, 2, 3], replicas: null });
    const preview = async (id: number) => (await drainBrokers(client, [id], { dryRun: true })).text;
    expect(await preview(2)).not.toContain("fewer racks");
    await drainBrokers(client, [2]);
    await uncordon(client, [2]);
    expect(await preview(3)).toMatch(/^TOPIC .*fewer racks.*add a broker in rack b$/s);
    await moveTopic(client, "t", { to: [1, 2, 3], replicas: null });
    await drainBrokers(client, [4]);
    const before = await status(client);
    expect(before).toMatchObject({
      exitCode: 0,
      data: { sharedRacks: { length: 4 }, quorumRack: { rack: "a", voters: [1, 2] } },
    });
    expect(before.text).toContain("but replicas of 4 partitions share a rack and the quorum depends on rack a");
    expect(before.text).toContain(
      'or run "kontiki brokers drain 4 --cancel". Then "kontiki brokers balance" moves them',
    );
    const blocked = await balanceBrokers(client);
    expect(blocked.data).toMatchObject({ replicas: 0, unrepaired: { length: 4 } });
    expect(blocked.text).toMatch(/cannot move now.*drain 4 --cancel/s);

    await uncordon(client, [4]);
    expect((await balanceBrokers(client)).data).toMatchObject({ replicas: 4, unrepaired: [] });
    await setVoters(client, [1, 3, 4], { waitMs: 20_000, note: () => undefined });
    expect((await status(client)).data).toMatchObject({ sharedRacks: [], quorumRack: null });
    expect((await balanceBrokers(client)).data).toMatchObject({ moves: [] });
    // The simulator checks at the end that the voters are those of the plan.
    await setVoters(client, [1, 2, 3, 4], { waitMs: 20_000, note: () => undefined });
  });
});
