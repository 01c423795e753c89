/**
 * A fully isolated leader rejects its producers. A leader that has lost only the quorum, or only its followers, does
 * not.
 */
import { expect } from "vitest";
import { type Cast, scenario } from "./stage/scenario.js";

type Actors = Parameters<Parameters<typeof scenario>[2]>[0];

const THREE: Cast = { nodes: 3, replicas: [1, 2, 3], minIsr: 2, controller: 1 };
const sent = async (on: Actors, acks: 1 | -1) =>
  (await on.end("it is answered", on.send(`at ${on.stage.sim.nowMs}`, { to: 1, acks }))).error;

async function expectTaken(on: Actors, acks: 1 | -1): Promise<void> {
  for (let i = 0; i < 10; i++) {
    expect(await sent(on, acks)).toBe("NONE");
    await on.pass(400);
  }
}

for (const controller of [1, 2])
  scenario(
    `a leader that is cut off refuses records within 2.6 s, and ends a wait within 4.1 s (controller ${controller})`,
    { ...THREE, controller },
    async (on) => {
      await on.produce("before");
      on.cut([1], [2, 3]);
      const cutMs = on.stage.sim.nowMs;
      const waiting = on.send("during", { to: 1 });
      await on.pass(2_590);
      const end = on.replica(1)?.end;
      expect([await sent(on, 1), await sent(on, -1)]).toEqual(["NOT_LEADER_OR_FOLLOWER", "NOT_LEADER_OR_FOLLOWER"]);
      expect(on.replica(1)?.end).toBe(end);
      expect((await on.end("it is answered", waiting)).error).toBe("NOT_LEADER_OR_FOLLOWER");
      expect(on.stage.sim.nowMs - cutMs).toBeLessThan(4_100);
    },
  );

scenario(
  "without a quorum a leader takes records while its follower fetches, and again once that is back",
  { nodes: 5, replicas: [1, 2], controller: 1 },
  async (on) => {
    await on.produce("before");
    on.freeze(3, 4, 5);
    await expectTaken(on, -1);
    on.freeze(2);
    expect(await sent(on, -1)).toBe("NOT_LEADER_OR_FOLLOWER");
    on.resume(2);
    await on.pass(100);
    await expectTaken(on, -1);
  },
);

scenario("the last of three nodes takes records with acks=1, since no other can lead", THREE, async (on) => {
  await on.produce("before");
  for (const id of [2, 3]) on.kill(id);
  await expectTaken(on, 1);
});

scenario("the only replica takes records though it is cut off", { ...THREE, replicas: [1], minIsr: 1 }, async (on) => {
  await on.produce("before");
  on.cut([1], [2, 3]);
  await expectTaken(on, -1);
});

scenario("a leader whose followers' disks stall takes records while it has a controller", THREE, async (on) => {
  await on.produce("before");
  for (const id of [2, 3]) on.stallDisk(id);
  await expectTaken(on, 1);
});

for (const [ids, ms] of [
  [[2, 3], 2_900],
  [[1, 2, 3], 1_800],
] as const)
  scenario(
    `nodes ${ids.join(", ")} stand still for ${ms} ms: a record that waits is acknowledged`,
    THREE,
    async (on) => {
      await on.produce("before");
      on.freeze(2, 3);
      const waiting = on.send("during", { to: 1 });
      await on.pass(20);
      if (ids.length === 3) on.freeze(1);
      await on.pass(ms);
      on.resume(...ids);
      expect((await on.end("it is answered", waiting)).error).toBe("NONE");
    },
  );
