/**
 * Failover times for an unresponsive machine, within the bounds of docs/concepts/raft-or-zookeeper.md. An overloaded
 * machine must not cause a failover.
 */
import { expect } from "vitest";
import { type Cast, scenario } from "./stage/scenario.js";

type Actors = Parameters<Parameters<typeof scenario>[2]>[0];

/** Each seed starts the fault at a different point between two heartbeats. */
const SEEDS = [1, 2, 5];
const THREE: Cast = { nodes: 3, replicas: [1, 2, 3], minIsr: 2, controller: 1 };
const SETTINGS = {
  "the defaults": {},
  "equal session and election timeouts": {
    "broker.session.timeout.ms": "2000",
    "controller.quorum.election.timeout.ms": "2000",
  },
};
const others = (id: number) => [1, 2, 3].filter((other) => other !== id);
const FAULTS = {
  frozen: (on: Actors, id: number) => on.freeze(id),
  "cut off": (on: Actors, id: number) => on.cut([id], others(id)),
  unheard: (on: Actors, id: number) => others(id).forEach((other) => on.lose(id, other)),
  deaf: (on: Actors, id: number) => others(id).forEach((other) => on.lose(other, id)),
};

/** By then, delays from the cluster's startup no longer have any effect. */
const calm = (on: Actors, seed: number) => on.pass(5_000 + seed * 110);

async function timed(on: Actors, steps: () => Promise<unknown>): Promise<number> {
  const beganMs = on.stage.sim.nowMs;
  await steps();
  return on.stage.sim.nowMs - beganMs;
}

async function writesAgain(on: Actors): Promise<void> {
  await on.until("another leads", () => others(1).some((id) => on.replica(id)?.role === "leader"));
  await on.produce("after");
}

for (const [timeouts, settings] of Object.entries(SETTINGS))
  for (const [fault, begin] of Object.entries(FAULTS))
    for (const seed of SEEDS)
      scenario(
        `the active controller is ${fault}, with ${timeouts}: records and changes go on soon (${seed})`,
        { ...THREE, settings, seed },
        async (on) => {
          await on.produce("before");
          await calm(on, seed);
          begin(on, 1);
          const ms = await timed(on, async () => {
            await writesAgain(on);
            await on.until("all have a session", () =>
              others(1).every((id) => on.stage.cluster.node(id).current?.broker?.isReady() === true),
            );
            await on.until("a topic is made", made(on, "later"));
          });
          // A node that cannot receive must detect that itself before the others can detect its silence. Each step
          // takes half an election timeout.
          expect(ms).toBeLessThan(fault === "deaf" && timeouts !== "the defaults" ? 2_100 : 1_500);
        },
      );

for (const seed of [1, 2, 3, 4, 5])
  scenario(
    `a broker that is redirected to the frozen controller finds its successor immediately (${seed})`,
    {
      ...THREE,
      seed,
      settings: { "broker.session.timeout.ms": "2000", "controller.quorum.election.timeout.ms": "4000" },
    },
    async (on) => {
      await on.produce("before");
      await calm(on, seed);
      on.freeze(1);
      const broker = (id: number) => on.stage.cluster.node(id).current?.broker?.coordination;
      const leads = (id: number) =>
        on.stage.cluster.node(id).current?.controller?.quorum.report().state?.role === "leader";
      await on.until("another voter leads", () => others(1).some(leads));
      const isRegistered = (id: number) => others(1).includes(broker(id)?.controller ?? 0);
      const ms = await timed(on, () => on.until("both have a session", () => others(1).every(isRegistered)));
      expect(ms).toBeLessThan(250);
    },
  );

/** Retries the topic creation after each rejection. */
function made(on: Actors, name: string): () => boolean {
  let asked = on.createTopic(name, [2]);
  return () => {
    const answer = asked.result?.value;
    if (answer === "NONE" || answer === "TOPIC_ALREADY_EXISTS") return true;
    if (answer !== undefined) asked = on.createTopic(name, [2]);
    return false;
  };
}

for (const seed of SEEDS)
  scenario(`the active controller is killed: records go on within 0.4 s (${seed})`, { ...THREE, seed }, async (on) => {
    await on.produce("before");
    await calm(on, seed);
    on.kill(1);
    expect(await timed(on, () => writesAgain(on))).toBeLessThan(400);
  });

scenario("a commit reaches all brokers in the time of two messages", THREE, async (on) => {
  await calm(on, 0);
  const created = on.createTopic("news", [1]);
  await on.until("it is committed", () => on.image(1)?.topic("news") != null);
  const knows = (id: number) => on.stage.cluster.node(id).current?.broker?.inspectReplicas().image.topic("news");
  expect(await timed(on, () => on.until("all know", () => [1, 2, 3].every(knows)))).toBeLessThan(1.5);
  expect(await on.end("it is answered", created)).toBe("NONE");
});

/** The coordinator's node becomes the active controller, with a clock that is slower than the others'. */
async function coordinatingController(on: Actors, seed: number): Promise<number> {
  await on.findCoordinator();
  await on.commit(1);
  const old = on.coordinator() ?? 0;
  await on.leadQuorum(old);
  on.stage.cluster.node(old).machine.drift(0.95);
  for (const id of others(old)) on.stage.cluster.node(id).machine.drift(1.05);
  await calm(on, seed);
  return old;
}

/**
 * Pauses the leader, too briefly for its followers to time out. If it is then isolated, it keeps leading for longer
 * than their timeout.
 */
async function makePatient(on: Actors, leader: number): Promise<void> {
  let hasSent = false;
  on.stage.probes.raft.onLeading.on(() => void (hasSent = true));
  await on.until("it sends a heartbeat", () => hasSent);
  await on.pass(5);
  await pause(on, [leader], 380);
}

async function isReplaced(on: Actors, old: number): Promise<void> {
  await on.until("another coordinates", () => on.coordinator() !== old);
}

async function expectNoStaleRead(on: Actors, old: number): Promise<void> {
  const read = on.committedOffset(old);
  await on.commit(2);
  expect((await on.end("the old coordinator answers", read)).error).not.toBe("NONE");
}

for (const seed of SEEDS) {
  scenario(
    `the groups of an active controller that is cut off move within 1.7 s, and it reads none out after that (${seed})`,
    { ...THREE, seed },
    async (on) => {
      const old = await coordinatingController(on, seed);
      await makePatient(on, old);
      await on.pass(seed * 170);
      on.cut([old], others(old));
      const ms = await timed(on, () => isReplaced(on, old));
      await expectNoStaleRead(on, old);
      expect(ms).toBeLessThan(1_700);
    },
  );

  scenario(
    `an active controller that was held up, and so leads for longer without a majority, renews no lease meanwhile (${seed})`,
    { ...THREE, seed },
    async (on) => {
      const old = await coordinatingController(on, seed);
      on.cut([old], others(old));
      on.freeze(old);
      await on.pass(1_200);
      on.resume(old);
      await isReplaced(on, old);
      await expectNoStaleRead(on, old);
    },
  );
}

/** Asserts that the steps cause no election, leader move or fencing. */
async function expectNoChange(on: Actors, steps: () => Promise<void>): Promise<void> {
  const standing = () => [on.quorum(1)?.term, on.partition().leaderEpoch, on.isr(), [1, 2, 3].map(on.isFenced)];
  await on.produce("before");
  const before = standing();
  await steps();
  await on.pass(3_000);
  expect(standing()).toEqual(before);
}

async function pause(on: Actors, ids: readonly number[], ms: number): Promise<void> {
  on.freeze(...ids);
  await on.pass(ms);
  on.resume(...ids);
}

for (const seed of SEEDS) {
  scenario(`all nodes stand still for 1.2 s, again and again: nothing moves (${seed})`, { ...THREE, seed }, (on) =>
    expectNoChange(on, async () => {
      for (let i = 0; i < 5; i++) {
        await calm(on, seed + i);
        await pause(on, [1, 2, 3], 1_200);
      }
    }),
  );

  scenario(`an active controller that was late before may stand still for 1.2 s (${seed})`, { ...THREE, seed }, (on) =>
    expectNoChange(on, async () => {
      await calm(on, seed);
      await pause(on, [1], 500);
      for (let i = 0; i < 5; i++) {
        await calm(on, seed + i);
        await pause(on, [1], 1_200);
      }
    }),
  );
}

scenario("all syncs stall for 1.2 s during a change: nothing moves", THREE, (on) =>
  expectNoChange(on, async () => {
    for (const id of [1, 2, 3]) on.stallDisk(id);
    const created = on.createTopic("slow", [1]);
    await on.pass(1_200);
    for (const id of [1, 2, 3]) on.healDisk(id);
    expect(await on.end("it is answered", created)).toBe("NONE");
  }),
);
