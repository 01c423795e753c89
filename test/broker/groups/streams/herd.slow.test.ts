/** Members join, leave, freeze and lose messages, while coordinators fail over and the log rejects writes. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { keysOf, StreamsSim, Thread, type Said } from "./sim.js";

const IDS = ["a0", "a1", "b0", "b1", "c0"];
const ACTS = [
  ...Array<"beat">(12).fill("beat"),
  ...(["lose", "delay", "late", "leave", "rejoin", "wait", "refuse", "failover", "standbys"] as const),
];

class Herd {
  readonly threads: readonly Thread[];
  readonly #delayed: { readonly said: Said; readonly connection: number }[] = [];

  constructor(readonly sim: StreamsSim) {
    this.threads = IDS.map((id) => new Thread(sim, id));
  }

  async beat(thread: Thread): Promise<void> {
    if (["FENCED_MEMBER_EPOCH", "UNKNOWN_MEMBER_ID"].includes(await thread.beat())) thread.reset();
  }

  async act(what: (typeof ACTS)[number], thread: Thread, amount: number): Promise<void> {
    const { sim } = this;
    const { request: said, connection } = thread;
    if (what === "beat") await this.beat(thread);
    else if (what === "lose") await sim.answered(sim.heartbeat(said, connection));
    else if (what === "delay") this.#delayed.push({ said, connection });
    else if (what === "wait") await sim.clock.advance(amount * 15_000);
    else if (what === "standbys") sim.groupSettings.set("g", new Map([["streams.num.standby.replicas", `${amount}`]]));
    else if (what === "rejoin") thread.reset();
    else if (what === "leave") {
      thread.reset();
      await sim.answered(sim.heartbeat({ ...said, topology: null, memberEpoch: -1 }, connection));
    } else if (what === "late") {
      for (const one of this.#delayed.splice(0)) await sim.answered(sim.heartbeat(one.said, one.connection));
    } else if (what === "refuse") {
      sim.partition.refuse = "NOT_ENOUGH_REPLICAS";
      await this.beat(thread);
      sim.partition.refuse = null;
    } else {
      const before = await sim.describe();
      this.#delayed.length = 0;
      await sim.failover();
      expect(sorted(await sim.describe())).toEqual(sorted(before));
    }
    if (what === "delay" || what === "lose") thread.connection = sim.connect();
  }

  /**
   * Checks the tasks that members believe they own. A member that the group has removed stops immediately, because its
   * commits are rejected.
   */
  async check(): Promise<void> {
    const { members } = await this.sim.describe();
    for (const one of this.threads) if (!members.some(({ memberId }) => memberId === one.id)) one.reset();
    const active = this.threads.flatMap((one) => one.active);
    const copies = this.threads.flatMap((one) => [...one.active, ...one.standby].map((task) => one.id[0] + task));
    expect(active.length - new Set(active).size, "tasks that are active twice").toBe(0);
    expect(copies.length - new Set(copies).size, "tasks that a process has twice").toBe(0);
  }
}

function sorted(group: Awaited<ReturnType<StreamsSim["describe"]>>) {
  return { ...group, members: group.members.toSorted((a, b) => (a.memberId < b.memberId ? -1 : 1)) };
}

test("no task is active twice, or twice in a process, and in the end every member has its target", async () => {
  const step = fc.tuple(fc.constantFrom(...ACTS), fc.nat(IDS.length - 1), fc.nat(2));
  const property = fc.property(fc.array(step, { minLength: 40, maxLength: 60 }), async (steps) => {
    const sim = await StreamsSim.started({ "group.streams.num.standby.replicas": 1 });
    const herd = new Herd(sim);
    for (const name of ["t", "store"]) sim.putTopic(name, 6);
    for (const [what, who, amount] of steps) {
      await herd.act(what, herd.threads[who] as Thread, amount);
      await herd.check();
    }
    for (let round = 0; round < 5; round++) for (const thread of herd.threads) await herd.beat(thread);
    const { groupState, members } = sorted(await sim.describe());
    expect([groupState, sim.halts]).toEqual(["Stable", []]);
    expect(herd.threads.map(({ active, standby }) => [active, standby])).toEqual(
      members.map(({ targetAssignment: target }) => [keysOf(target.activeTasks), keysOf(target.standbyTasks)]),
    );
    expect(herd.threads.flatMap(({ active }) => active)).toHaveLength(6);
  });
  await fc.assert(property, { seed: 1071, numRuns: 15 });
});
