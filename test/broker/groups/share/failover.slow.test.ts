/**
 * Random requests and failovers, with a log and share coordinators that stall or fail.
 *
 *  - An assigned partition has state, which is reinitialized only after an admin request alters or deletes it.
 *  - When the faults end, every subscribed partition is assigned, and a new coordinator loads the same group.
 *  - A deleted group leaves no state.
 */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { alter, deleteGroup, deleteOffsets, describeGroup, keyOf, Member, now, settle, started } from "./member.js";

const ACTIONS = ["leave", "subscribe", "alter", "delete-offsets", "delete", "failover", "grow", "pause"] as const;
const FAULTS = ["stall", "refuse", "fail", "hold", "heal", "heal"] as const;
const command = fc.record({
  action: fc.oneof(
    fc.constant("beat" as const),
    fc.constantFrom(...ACTIONS),
    fc.constantFrom("beat" as const, ...FAULTS),
  ),
  n: fc.nat(11),
});
const SUBSCRIPTIONS = [["t"], ["u"], ["t", "u"]];

test("assigned partitions keep their state through any faults, and the group recovers", async () => {
  let checked = 0;
  const property = fc.property(fc.array(command, { minLength: 30, maxLength: 60 }), async (commands) => {
    const sim = await started();
    const { partition, persister } = sim;
    const members = ["a", "b", "c"].map((id) => new Member(sim, id));
    const epochs = new Map<string, number | undefined>(); // state epoch of each assigned partition
    let administering = 0;
    const administer = (request: Promise<unknown>) => {
      administering++;
      void request.then(() => {
        administering--;
        epochs.clear();
      });
    };
    const check = (has: readonly string[]) => {
      for (const name of has) {
        const stateEpoch = persister.states.get(
          keyOf(name.startsWith("t") ? "t" : "u", Number(name.slice(1))),
        )?.stateEpoch;
        expect(stateEpoch, name).toBeDefined();
        if (administering === 0) expect(stateEpoch, name).toBe(epochs.get(name) ?? stateEpoch);
        epochs.set(name, stateEpoch);
        checked++;
      }
    };
    const heal = () => {
      [partition.auto, partition.refuse, persister.fails] = [true, null, () => false];
      partition.commit();
      persister.release();
    };

    for (const { action, n } of commands) {
      const member = members[n % members.length] as Member;
      if (action === "beat" || action === "subscribe") {
        if (action === "subscribe") member.topics = SUBSCRIPTIONS[n >> 2] ?? [];
        const answer = await sim.now(member.send({ subscribedTopicNames: member.topics }));
        if (answer !== "waits" && answer.assignment != null) check(member.has);
      } else if (action === "leave") for (const one of members.slice(0, n)) void one.send({ memberEpoch: -1 });
      else if (action === "alter") administer(alter(sim, ["t", n % 3, n]));
      else if (action === "delete-offsets") administer(deleteOffsets(sim, "t"));
      else if (action === "delete") administer(deleteGroup(sim));
      else if (action === "failover") await sim.failover(partition.end - n);
      else if (action === "grow")
        sim.topics = sim.topics.map((one) => (one.name === "u" ? { ...one, partitions: one.partitions + 1 } : one));
      else if (action === "pause") await sim.clock.advance(n * 5_000);
      else if (action === "stall") partition.auto = false;
      else if (action === "refuse") partition.refuse = "NOT_ENOUGH_REPLICAS";
      else if (action === "fail") persister.fails = (key) => key.partition === n % 3;
      else if (action === "hold") persister.held ??= [];
      else heal();
      await sim.clock.settle();
      if (action === "failover") persister.release(); // like the real persister, it abandons obsolete calls
    }

    heal();
    await sim.clock.advance(2_000);
    for (const member of members) await member.beat({ subscribedTopicNames: member.topics });
    await settle(...members);
    const subscribed = sim.topics.filter(({ name }) => members.some(({ topics }) => topics.includes(name)));
    const all = subscribed.flatMap(({ name, partitions }) =>
      Array.from({ length: partitions }, (_, n) => `${name}${n}`),
    );
    expect(new Set(members.flatMap(({ has }) => has))).toEqual(new Set(all));
    check(all);
    const describe = async () => {
      const group = await describeGroup(sim);
      return { ...group, members: new Set(group.members) };
    };
    const described = await describe();
    await sim.failover();
    await settle(...members);
    expect(await describe()).toEqual(described);
    for (const member of members) await member.leave();
    expect(await now(sim, deleteGroup(sim))).toBe("NONE");
    expect([persister.states.size, administering, sim.halts]).toEqual([0, 0, []]);
  });
  await fc.assert(property, { seed: 32, numRuns: Number(process.env["SHARE_RUNS"] ?? 40) });
  expect(checked).toBeGreaterThan(300);
});
