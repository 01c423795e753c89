import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { epoch, nodeId, NO_UUID, type NodeId } from "../../../src/platform/base/branded-id-types.js";
import type {
  Coordination,
  IsrChange,
  IsrOutcome,
} from "../../../src/controller/coordination/broker-facing-interface.js";
import { PeerReports } from "../../../src/controller/coordination/peer-reports.js";
import type { PartitionImage } from "../../../src/controller/metadata/image-interfaces.js";
import { IsrProposals } from "../../../src/broker/replication/leader/isr-proposals.js";
import {
  makeLeaderView,
  onFollowerFetch,
  settleIsr,
  wantedIsr,
  type LeaderView,
} from "../../../src/broker/replication/leader/isr-and-watermark-rules.js";
import type { Replica } from "../../../src/broker/replication/replica.js";
import { noTraffic } from "../../../src/broker/replication/topic-client-traffic-counters.js";
import type { World } from "../../../src/platform/world/world.js";

const [one, two, three] = [nodeId(1), nodeId(2), nodeId(3)];
const LAG_MS = 1_000;

/** A manual clock, and one broker's calls to a controller that responds when the test decides. */
class Bench {
  nowMs = 0;
  timers: { atMs: number; fn: () => void }[] = [];
  readonly calls: {
    readonly changes: readonly IsrChange[];
    readonly answer: (outcomes: readonly IsrOutcome[]) => void;
  }[] = [];
  readonly fenced = new Set<NodeId>();
  /** Broker epochs that differ from the default of 1. */
  readonly registered = new Map<NodeId, bigint>();
  readonly proposals: IsrProposals;

  constructor() {
    const clock = {
      nowMs: () => this.nowMs,
      after: (delayMs: number, fn: () => void) => {
        const timer = { atMs: this.nowMs + Math.max(0, delayMs), fn };
        this.timers.push(timer);
        return { cancel: () => void (this.timers = this.timers.filter((it) => it !== timer)) };
      },
      soon: (fn: () => void) => setImmediate(fn),
    };
    const nothing = () => undefined;
    const world = {
      clock,
      logger: { info: nothing },
      events: { notePartition: nothing },
      own: (promise: Promise<unknown>) => void promise,
    } as unknown as World; // ISR proposals use no other member
    const coordination = {
      brokerEpoch: 1n,
      peers: new PeerReports(),
      image: {
        topicById: () => null,
        broker: (id: NodeId) => ({ epoch: this.epochOf(id), fenced: this.fenced.has(id), stopping: false }),
      },
      alterIsr: (changes: readonly IsrChange[]) =>
        new Promise<readonly IsrOutcome[]>((answer) => this.calls.push({ changes, answer })),
    } as unknown as Coordination;
    this.proposals = new IsrProposals(
      world,
      coordination,
      one,
      () => LAG_MS,
      () => true,
    );
  }

  epochOf(id: NodeId): bigint {
    return this.registered.get(id) ?? 1n;
  }

  async settle(): Promise<void> {
    for (let i = 0; i < 5; i++) await new Promise((resolve) => setImmediate(resolve));
  }

  /** Advances time, firing timers in order. @returns the number of timers that fired */
  async pass(ms: number): Promise<number> {
    const end = this.nowMs + ms;
    let fired = 0;
    for (;;) {
      await this.settle();
      const next = this.timers.sort((a, b) => a.atMs - b.atMs)[0];
      if (next === undefined || next.atMs > end) break;
      this.nowMs = next.atMs;
      this.timers.shift();
      next.fn();
      fired++;
    }
    this.nowMs = end;
    return fired;
  }

  /** Creates a partition that broker 1 leads. */
  partition(
    index: number,
    isr: readonly NodeId[],
  ): { readonly replica: Replica; readonly view: LeaderView; fetch(id: NodeId, at: number): void; end: number } {
    const image: PartitionImage = {
      topicId: NO_UUID,
      index,
      replicas: [one, two, three],
      directories: [],
      isr,
      elr: [],
      lastKnownElr: [],
      leader: one,
      leaderEpoch: epoch(5),
      partitionEpoch: 10,
      recovering: false,
      adding: [],
      removing: [],
    };
    const view = makeLeaderView(one, image, { epochStart: 0, highWatermark: 0, minIsr: 1, nowMs: this.nowMs });
    const log = { writtenEnd: 10 };
    const replica = {
      key: String(index),
      topic: "t",
      topicId: NO_UUID,
      partition: index,
      role: { name: "leader", view },
      log,
      traffic: noTraffic(),
      progressed: () => this.proposals.onMove(replica),
    } as unknown as Replica;
    const { proposals } = this;
    return {
      replica,
      view,
      get end() {
        return log.writtenEnd;
      },
      set end(end: number) {
        log.writtenEnd = end;
        proposals.onMove(replica);
      },
      fetch: (id, at) => {
        const brokerEpoch = this.epochOf(id);
        const said = { offset: at, logStart: 0, leaderEnd: log.writtenEnd, nowMs: this.nowMs };
        if (onFollowerFetch(view, { id, brokerEpoch, registered: brokerEpoch }, said)) replica.progressed();
      },
    };
  }

  /** Accepts all ISR changes of this call. */
  accept(call: number): void {
    const { changes, answer } = this.calls[call] as Bench["calls"][number];
    answer(
      changes.map((ask) => ({
        ok: true,
        leader: one,
        leaderEpoch: ask.leaderEpoch,
        partitionEpoch: ask.partitionEpoch + 1,
        isr: ask.isr.map((member) => member.id),
      })),
    );
  }

  refuse(call: number, error: Extract<IsrOutcome, { ok: false }>["error"]): void {
    const { changes, answer } = this.calls[call] as Bench["calls"][number];
    answer(changes.map(() => ({ ok: false, error })));
  }
}

describe("partitions do not wait for each other", () => {
  test("ISR changes of one tick share a request, and a pending request blocks no other partition", async () => {
    const bench = new Bench();
    const [a, b, c] = [0, 1, 2].map((index) => bench.partition(index, [one, two]));
    a?.fetch(three, 10);
    b?.fetch(three, 10);
    await bench.settle();
    expect(bench.calls.map((call) => call.changes.map((ask) => ask.partition))).toEqual([[0, 1]]);
    c?.fetch(three, 10);
    await bench.settle();
    expect(bench.calls.map((call) => call.changes.map((ask) => ask.partition))).toEqual([[0, 1], [2]]);
    bench.accept(1);
    await bench.settle();
    expect(c?.view.isr).toEqual([one, two, three]);
    expect(a?.view).toMatchObject({ isr: [one, two], proposed: [one, two, three] });
  });

  test.each(["REQUEST_TIMED_OUT", "NOT_CONTROLLER", "STALE_BROKER_EPOCH"] as const)(
    "a partition that always gets %s is retried while the others make progress",
    async (error) => {
      const bench = new Bench();
      const stuck = bench.partition(0, [one, two]);
      const other = bench.partition(1, [one]);
      stuck.fetch(two, 10);
      stuck.fetch(three, 10);
      await bench.settle();
      bench.refuse(0, error);
      await bench.pass(50);
      other.fetch(two, 10);
      await bench.settle();
      bench.accept(1);
      await bench.settle();
      expect(other.view.isr).toEqual([one, two]);
      for (let call = 2; call < 20; call++) {
        await bench.pass(100);
        expect(bench.calls[call]?.changes).toMatchObject([
          { partition: 0, partitionEpoch: 10, isr: [{ id: 1 }, { id: 2 }, { id: 3 }] },
        ]);
        // meanwhile, both the old and the proposed ISR count for the high watermark
        expect(stuck.view.proposed).toEqual([one, two, three]);
        bench.refuse(call, error);
        await bench.settle();
      }
      other.fetch(three, 10);
      await bench.settle();
      bench.accept(20);
      await bench.pass(100);
      expect(other.view.isr).toEqual([one, two, three]);
      bench.accept(21);
      await bench.settle();
      expect(stuck.view).toMatchObject({ isr: [one, two, three], proposed: null });
    },
  );

  test("at most four requests are in flight, and the next one carries all queued changes", async () => {
    const bench = new Bench();
    const all = Array.from({ length: 8 }, (_, index) => bench.partition(index, [one]));
    for (const partition of all) {
      partition.fetch(two, 10);
      await bench.settle();
    }
    expect(bench.calls.map((call) => call.changes.length)).toEqual([1, 1, 1, 1]);
    bench.accept(2);
    await bench.settle();
    expect(bench.calls.map((call) => call.changes.length)).toEqual([1, 1, 1, 1, 4]);
  });

  test("a response that arrives after its metadata update does not complete a later ISR expansion", async () => {
    const bench = new Bench();
    const partition = bench.partition(0, [one]);
    partition.fetch(two, 10);
    await bench.settle();
    // the metadata update arrives before the response
    settleIsr(partition.view, { isr: [one, two], partitionEpoch: 11, recovering: false });
    partition.fetch(three, 10);
    await bench.settle();
    expect(bench.calls[1]?.changes).toMatchObject([{ partitionEpoch: 11, isr: [{ id: 1 }, { id: 2 }, { id: 3 }] }]);
    bench.accept(0);
    await bench.settle();
    expect(partition.view).toMatchObject({ isr: [one, two], proposed: [one, two, three] });
    // the proposal was not dropped and resent, which would have briefly excluded broker 3
    expect(bench.calls.length).toBe(2);
    bench.accept(1);
    await bench.settle();
    expect(partition.view).toMatchObject({ isr: [one, two, three], proposed: null });
  });

  test("a proposal is not retried after its leader epoch has ended", async () => {
    const bench = new Bench();
    const old = bench.partition(0, [one]);
    old.fetch(two, 10);
    await bench.settle();
    bench.refuse(0, "REQUEST_TIMED_OUT");
    await bench.settle();
    old.replica.role = { name: "offline", epoch: epoch(6) };
    await bench.pass(1_000);
    expect(bench.calls.length).toBe(1);
  });
});

describe("timers", () => {
  test("a lagging follower leaves the ISR exactly at the lag limit, and no timer runs while all are caught up", async () => {
    const bench = new Bench();
    const partition = bench.partition(0, [one, two, three]);
    partition.fetch(two, 10);
    partition.fetch(three, 10);
    await bench.pass(LAG_MS * 2);
    expect(bench.timers).toEqual([]);
    bench.nowMs = 10_000;
    partition.view.followers.forEach((follower) => (follower.caughtUpMs = 10_000)); // as onOwnAppend does
    partition.end = 11;
    partition.fetch(two, 11);
    expect(await bench.pass(LAG_MS)).toBe(0);
    expect(await bench.pass(1)).toBe(1);
    expect(bench.calls[0]?.changes).toMatchObject([{ isr: [{ id: 1 }, { id: 2 }] }]);
    bench.accept(0);
    await bench.settle();
    expect(partition.view.isr).toEqual([one, two]);
    await bench.pass(10 * LAG_MS);
    expect(bench.timers).toEqual([]);
  });

  test("under steady writes, one timer fires per replica.lag.time.max.ms", async () => {
    const bench = new Bench();
    const partition = bench.partition(0, [one, two]);
    partition.fetch(two, 10);
    let fired = 0;
    for (let i = 1; i <= 1_000; i++) {
      partition.end = 10 + i;
      fired += await bench.pass(10);
      partition.fetch(two, 10 + i);
    }
    expect(fired).toBeLessThanOrEqual(11);
    expect(bench.calls).toEqual([]);
    await bench.pass(2 * LAG_MS);
    expect(bench.timers).toEqual([]);
  });

  test("after INELIGIBLE_REPLICA the ISR is checked again when the backoff ends", async () => {
    const bench = new Bench();
    const partition = bench.partition(0, [one]);
    partition.fetch(two, 10);
    await bench.settle();
    bench.refuse(0, "INELIGIBLE_REPLICA");
    await bench.pass(400);
    expect(bench.calls.length).toBe(1);
    await bench.pass(100);
    expect(bench.calls.length).toBe(2);
    bench.accept(1);
    await bench.settle();
    expect(partition.view.isr).toEqual([one, two]);
  });

  test("a follower that was removed for lag rejoins with its next fetch, even at an unchanged offset", async () => {
    const bench = new Bench();
    const partition = bench.partition(0, [one, two, three]);
    partition.fetch(two, 10);
    partition.fetch(three, 10);
    partition.end = 11;
    partition.fetch(two, 11);
    await bench.pass(LAG_MS + 1);
    expect(bench.calls[0]?.changes).toMatchObject([{ isr: [{ id: 1 }, { id: 2 }] }]);
    bench.accept(0);
    await bench.settle();
    expect(bench.calls.length).toBe(1);
    partition.fetch(three, 10);
    await bench.settle();
    expect(bench.calls[1]?.changes).toMatchObject([{ isr: [{ id: 1 }, { id: 2 }, { id: 3 }] }]);
  });

  test("an ISR expansion that waited for a shrink follows it immediately", async () => {
    const bench = new Bench();
    const partition = bench.partition(0, [one, two]);
    bench.nowMs = LAG_MS + 1;
    partition.end = 11;
    partition.fetch(three, 11);
    await bench.settle();
    expect(bench.calls[0]?.changes).toMatchObject([{ isr: [{ id: 1 }] }]);
    bench.accept(0);
    await bench.settle();
    expect(bench.calls[1]?.changes).toMatchObject([{ isr: [{ id: 1 }, { id: 3 }] }]);
  });
});

/**
 * The controller's side of one partition. It decides by compare-and-set, and its responses and metadata updates arrive
 * in any order.
 */
class Controlled {
  isr: readonly NodeId[] = [one, two, three];
  partitionEpoch = 10;
  readonly partition;
  #answered = 0;

  constructor(readonly bench: Bench) {
    this.partition = bench.partition(0, this.isr);
  }

  /** Decides the oldest pending call. */
  answer(how: "tell" | "lose the answer" | "refuse" | "never see it"): void {
    const call = this.bench.calls[this.#answered];
    if (call === undefined) return;
    const at = this.#answered++;
    const [ask] = call.changes;
    if (ask === undefined) return;
    if (how === "never see it") return this.bench.refuse(at, "REQUEST_TIMED_OUT");
    if (ask.partitionEpoch !== this.partitionEpoch) return this.bench.refuse(at, "INVALID_UPDATE_VERSION");
    const joins = ask.isr.filter(({ id }) => !this.isr.includes(id));
    const able = joins.every((it) => !this.bench.fenced.has(it.id) && it.brokerEpoch === this.bench.epochOf(it.id));
    if (how === "refuse" || !able) return this.bench.refuse(at, "INELIGIBLE_REPLICA");
    this.isr = ask.isr.map(({ id }) => id);
    this.partitionEpoch++;
    if (how === "tell") this.bench.accept(at);
    else this.bench.refuse(at, "REQUEST_TIMED_OUT");
  }

  /** Updates the leader's metadata image. */
  feed(): void {
    settleIsr(this.partition.view, { isr: this.isr, partitionEpoch: this.partitionEpoch, recovering: false });
    this.partition.replica.progressed();
  }

  get hasOpenCalls(): boolean {
    return this.#answered < this.bench.calls.length;
  }
}

describe("after any sequence of events", () => {
  const follower = fc.constantFrom(two, three);
  const step = fc.oneof(
    fc.record({ do: fc.constant("fetch" as const), id: follower, behind: fc.nat(2) }),
    fc.record({ do: fc.constant("append" as const) }),
    fc.record({ do: fc.constantFrom("fence" as const, "unfence" as const, "register" as const), id: follower }),
    fc.record({
      do: fc.constant("answer" as const),
      how: fc.constantFrom("tell" as const, "lose the answer" as const, "refuse" as const, "never see it" as const),
    }),
    fc.record({ do: fc.constant("feed" as const) }),
    fc.record({ do: fc.constant("pass" as const), ms: fc.constantFrom(0, 100, 499, LAG_MS + 1) }),
  );

  test("the ISR of an idle partition converges: no follower needs another record to rejoin", () =>
    fc.assert(
      fc.property(fc.array(step, { maxLength: 40 }), async (steps) => {
        const bench = new Bench();
        const controlled = new Controlled(bench);
        const { partition } = controlled;
        for (const it of steps) {
          if (it.do === "fetch") partition.fetch(it.id, partition.end - it.behind);
          if (it.do === "append") partition.end++;
          if (it.do === "fence") bench.fenced.add(it.id);
          if (it.do === "unfence") bench.fenced.delete(it.id);
          if (it.do === "register") bench.registered.set(it.id, bench.epochOf(it.id) + 1n);
          // as after every broker change
          if ("id" in it && it.do !== "fetch") bench.proposals.consider(partition.replica);
          if (it.do === "answer") controlled.answer(it.how);
          if (it.do === "feed") controlled.feed();
          if (it.do === "pass") await bench.pass(it.ms);
          await bench.settle();
        }
        for (let quiet = 0; quiet < 2; quiet++) {
          await bench.pass(2 * LAG_MS);
          while (controlled.hasOpenCalls) {
            quiet = 0;
            controlled.answer("tell");
            await bench.settle();
          }
          controlled.feed();
        }
        const { view, end: leaderEnd } = partition;
        const eligible = (id: NodeId) => (bench.fenced.has(id) ? null : bench.epochOf(id));
        const rules = {
          nowMs: bench.nowMs,
          lagMaxMs: LAG_MS,
          leaderStart: 0,
          leaderEnd,
          eligible,
          isAlive: () => true,
        };
        expect(view.isr).toEqual(controlled.isr);
        expect(wantedIsr(view, rules)).toBeNull();
        expect(view.proposed).toBeNull();
      }),
      { numRuns: 300 },
    ));
});
