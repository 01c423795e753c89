/**
 * The final check, which runs after the cluster has recovered and writes have stopped. A new client reads every
 * partition from start to end and requests metadata from each broker. It then waits for the run's consumers and groups
 * to reach the same end offsets.
 */
import type { FinalLog, FinalPosition } from "../oracle/client-operation-history.js";
import type { Partition } from "../oracle/client-operation-types.js";
import { MetadataCache } from "./metadata-cache.js";
import type { Actor, ClientProcess } from "./client-context.js";
import { CoordinatorClient } from "./coordinator-client.js";
import { Fetcher } from "./fetcher.js";
import { listOffset } from "./list-offset.js";
import { readDeadLetters, shareLags } from "./share-lag-and-dead-letters.js";
import { shareGroupOf, type ShareGroupPlan } from "./share-group-settings.js";

export interface FinalTask {
  /** The topics that are never deleted. */
  readonly topics: readonly string[];
  /** The subset of `topics` that is written in transactions. */
  readonly transactional?: ReadonlySet<string>;
  /** The copy jobs, which keep running until all records are copied. */
  readonly copies?: readonly { readonly group: string; readonly from: string; readonly to: string }[];
  readonly shareGroups?: readonly ShareGroupPlan[];
  /** Topics that may or may not exist. */
  readonly others: readonly string[];
  readonly groups: readonly { readonly group: string; readonly topics: readonly string[] }[];
  /** Returns the current positions of the run's standalone consumers. */
  readonly positions: () => readonly FinalPosition[];
}

const RETRY_MS = 250;
const POLL_MS = 50;
const TRIES = 80;
const STUCK_MS = 10_000; // a consumer that makes no progress for this long is considered stuck
const GROUP_STUCK_MS = 35_000; // allows for a dead member's session timeout and a rebalance
// Added to the lock duration, to allow for a dead member's session timeout or a request timeout.
const SHARE_STUCK_MS = 15_000;
const UNSTABLE_MS = 45_000; // covers the longest transaction timeout plus the coordinator's check interval
const SETTLE_MS = 3_000; // the time for every broker to receive the newest metadata

export class FinalReader implements Actor {
  /** A description of what the reader is waiting for, or null when it has finished. */
  pending: string | null = "the first response";
  readonly #view: MetadataCache;

  constructor(
    readonly body: ClientProcess,
    readonly task: FinalTask,
  ) {
    this.#view = new MetadataCache(body, task.topics);
  }

  async run(): Promise<void> {
    const { world, context } = this.body;
    await world.clock.sleep(SETTLE_MS);
    for (let i = 0; !this.#view.knows; i++) {
      this.#try(
        i,
        `the topics ${this.task.topics.filter((topic) => this.#view.metadata.topic(topic) === null).join(", ")}`,
      );
      await this.#view.refresh();
      await world.clock.sleep(RETRY_MS);
    }
    await this.#metadata();
    const ends = new Map<Partition, number>();
    const { topics: all, copies = [], shareGroups = [] } = this.task;
    const read = async (topics: readonly string[]) => {
      for (const topic of topics)
        for (const partition of this.#view.partitions(topic)) ends.set(partition, await this.#log(partition));
    };
    const written = [...copies.map(({ to }) => to), ...shareGroups.map(({ deadLetters }) => deadLetters?.topic)];
    await read(all.filter((topic) => !written.includes(topic)));
    const copied: FinalPosition[] = [];
    for (const { group, from } of copies) copied.push(...(await this.#group(group, [from], ends)));
    await read(copies.map(({ to }) => to));
    const positions = [...(await this.#catchUp("the readers", STUCK_MS, ends, async () => this.task.positions()))];
    positions.push(...copied);
    for (const { group, topics } of this.task.groups) positions.push(...(await this.#group(group, topics, ends)));
    for (const at of positions) context.add({ f: "final-position", at });
    for (const plan of shareGroups) await this.#shareGroup(plan, ends);
    context.add({ f: "over" });
    this.#view.close();
    this.pending = null;
  }

  #try(count: number, what: string): void {
    this.pending = what;
    if (count >= TRIES) throw new Error(`the final read cannot get ${what}`);
  }

  /** Retries `attempt` until it returns a non-null result. */
  async #insist<T>(what: string, attempt: () => Promise<T | null>): Promise<T> {
    for (let i = 0; ; i++) {
      this.#try(i, what);
      const found = await attempt();
      if (found !== null) return found;
      await this.body.world.clock.sleep(RETRY_MS);
    }
  }

  async #metadata(): Promise<void> {
    const names = [...this.task.topics, ...this.task.others];
    for (const id of this.body.context.nodes)
      await this.#insist(`the metadata of broker ${id}`, async () => {
        const link = await this.#view.live(id);
        return link !== null && (await this.#view.ask(link, names, true)) ? true : null;
      });
  }

  #offset(partition: Partition, what: "earliest" | "latest" | "stable"): Promise<number> {
    return this.#insist(`the ${what} offset of ${partition.text}`, () =>
      listOffset(this.body, this.#view, partition, what),
    );
  }

  /**
   * Waits until the partition has no open transactions. Coordinators abort abandoned transactions when they time out.
   */
  async #stable(partition: Partition): Promise<{ readonly end: number; readonly lastStable: number }> {
    const { world } = this.body;
    for (const sinceMs = world.clock.nowMs(); ;) {
      const lastStable = await this.#offset(partition, "stable");
      const end = await this.#offset(partition, "latest"); // reread each time, because markers extend the log
      if (lastStable >= end || world.clock.nowMs() - sinceMs > UNSTABLE_MS) return { end, lastStable };
      await world.clock.sleep(RETRY_MS);
    }
  }

  /**
   * A log can grow without producers: a new transaction coordinator writes the markers of its predecessor again. If a
   * consumer first sees an offset past the end while the log is being read, that end may be stale, so the read is
   * repeated. An offset that was seen before the read began must be in the log.
   */
  #log(partition: Partition): Promise<number> {
    const { context } = this.body;
    const seenEnd = () => context.oracle.observed.values(partition).length;
    return this.#insist(`a log of ${partition.text} that has stopped growing`, async () => {
      const seenBefore = seenEnd();
      const log = await this.#read(partition);
      if (seenEnd() > Math.max(seenBefore, log.end)) return null;
      context.add({ f: "final-log", log });
      return log.end;
    });
  }

  async #read(partition: Partition): Promise<FinalLog> {
    const { world } = this.body;
    const first = await this.#offset(partition, "earliest");
    const { end, lastStable } =
      this.task.transactional?.has(partition.topic) === true
        ? await this.#stable(partition)
        : { end: await this.#offset(partition, "latest"), lastStable: null };
    const readCommitted = lastStable !== null && lastStable >= end;
    const hidden = new Set<number>();
    // These arrays are indexed by offset.
    const values: number[] = [];
    const times: number[] = [];
    const epochs: number[] = [];
    const fetcher = new Fetcher(this.body, this.#view, {
      maxWaitMs: 100,
      maxBytes: 4_000_000,
      pauseMs: 0,
      readCommitted,
      onPoll: (poll) => {
        for (const offset of poll.committed?.hidden ?? []) hidden.add(offset);
        for (const [i, offset] of poll.offsets.entries()) {
          values[offset] = poll.values[i] ?? -1;
          times[offset] = poll.times[i] ?? -1;
          epochs[offset] = poll.epochs?.[i] ?? -1;
        }
      },
    });
    fetcher.add(partition, first);
    world.own(fetcher.run(), "the final read");
    let before = -1;
    for (let i = 0, stuck = 0; ; i++) {
      const at = fetcher.positions.get(partition)?.at ?? 0;
      if (at >= end) break;
      stuck = at === before ? stuck + 1 : 0;
      before = at;
      this.#try(stuck > TRIES * 4 ? TRIES : 0, `${partition.text} beyond ${at} of ${end}`);
      await world.clock.sleep(POLL_MS);
    }
    fetcher.stop();
    const start = Math.max(first, await this.#offset(partition, "earliest"));
    const epoch = this.#view.leader(partition)?.epoch ?? -1;
    const committed = lastStable === null ? {} : { committed: { lastStable, hidden } };
    return {
      partition,
      epoch,
      start,
      end,
      values: values.slice(start, end),
      times: times.slice(start, end),
      epochs: epochs.slice(start, end),
      ...committed,
    };
  }

  /** Waits for a group to catch up. Its position is the committed offset, or the log start offset if that is higher. */
  #group(
    group: string,
    topics: readonly string[],
    ends: ReadonlyMap<Partition, number>,
  ): Promise<readonly FinalPosition[]> {
    const coordinator = new CoordinatorClient(this.body, this.#view, group);
    const partitions = topics.flatMap((topic) => this.#view.partitions(topic));
    return this.#catchUp(`what ${group} has committed`, GROUP_STUCK_MS, ends, async () => {
      const committed = await coordinator.committed(partitions);
      if (committed === null) return null;
      const positions: FinalPosition[] = [];
      for (const partition of partitions) {
        const at = committed.get(partition) ?? -1;
        positions.push({
          reader: group,
          partition,
          position: at >= (ends.get(partition) ?? 0) ? at : Math.max(at, await this.#offset(partition, "earliest")),
        });
      }
      return positions;
    });
  }

  /** Waits until the share group has no lag, and then reads its dead letters. */
  async #shareGroup(plan: ShareGroupPlan, ends: ReadonlyMap<Partition, number>): Promise<void> {
    const { context } = this.body;
    const coordinator = new CoordinatorClient(this.body, this.#view, plan.group);
    const partitions = plan.topics.flatMap((topic) => this.#view.partitions(topic));
    const positions = await this.#catchUp(`the lag of ${plan.group}`, plan.lockMs + SHARE_STUCK_MS, ends, async () => {
      const lags = await shareLags(coordinator, partitions);
      if (lags === null) return null;
      return partitions.map((partition) => {
        const end = ends.get(partition) ?? 0;
        return { reader: plan.group, partition, position: end - (lags.get(partition) ?? end) };
      });
    });
    for (const at of positions) context.add({ f: "final-position", at });
    const lettersIn = plan.deadLetters === undefined ? [] : this.#view.partitions(plan.deadLetters.topic);
    const all = [];
    for (const one of lettersIn)
      all.push(...(await this.#insist(`the dead letters in ${one.text}`, () => readDeadLetters(this.#view, one))));
    for (const partition of partitions) {
      const letters = all.filter(({ group, source }) => group === plan.group && source === partition.text);
      const start = await this.#offset(partition, "earliest");
      context.add({ f: "final-share", share: { group: shareGroupOf(plan), partition, start, letters, lettersIn } });
    }
  }

  /**
   * Polls consumer positions until all have reached the end offsets, or until they make no progress for
   * `stallTimeoutMs`.
   */
  async #catchUp(
    who: string,
    stallTimeoutMs: number,
    ends: ReadonlyMap<Partition, number>,
    ask: () => Promise<readonly FinalPosition[] | null>,
  ): Promise<readonly FinalPosition[]> {
    const { world } = this.body;
    let previousLag = Infinity;
    let sinceMs = world.clock.nowMs();
    for (let failures = 0; ;) {
      this.#try(failures, who);
      const positions = await ask();
      if (positions === null) failures++;
      else {
        const lacking = positions.reduce(
          (sum, { partition, position }) => sum + Math.max(0, (ends.get(partition) ?? 0) - position),
          0,
        );
        if (lacking < previousLag) sinceMs = world.clock.nowMs();
        previousLag = lacking;
        if (lacking === 0 || world.clock.nowMs() - sinceMs > stallTimeoutMs) return positions;
      }
      await world.clock.sleep(RETRY_MS);
    }
  }
}
