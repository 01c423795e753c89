/**
 * `kontiki consume --group`. Only printed records are committed, so a record may be printed twice but is never skipped.
 *
 *   join ─▶ read, with a heartbeat and a commit each second ─▶ stop reading ─▶ commit ─▶ leave
 *     ▲                                                                          │
 *     └───────────────────────────── a rebalance ◀───────────────────────────────┘
 */
import { nullOnError, Retriable, UserError } from "../../client/cluster/errors.js";
import { LONG, retryFor, SHORT } from "../../client/cluster/retry.js";
import { partitionKey, type TopicPartition } from "../../client/cluster/topic-partition.js";
import { quoted } from "../../platform/format/shell-quoting.js";
import type { Clock } from "../../platform/world/clock.js";
import { within } from "../../platform/world/promise-timeout.js";
import { GroupMember, mustRejoin, SESSION_MS } from "./group-member.js";
import type { Printer } from "./printer.js";
import type { ReadTopics } from "./read-topics.js";
import { GIVE_UP_MS, PartitionReader, type ReadPlan } from "./partition-reader.js";

const HEARTBEAT_MS = 1_000;
/** How often the group leader checks for added partitions. */
const WATCH_MS = 10_000;
/** A slower join is reported to the user. A group's first join takes 3 s by default. */
const SLOW_JOIN_MS = 6_000;
/** How long records that are being written may delay a commit. An output that stalls must not hold up the group. */
const SETTLE_MS = 2_000;
const LEAVE_MS = 3_000;

export interface GroupPlan extends Omit<ReadPlan, "resume" | "assigned"> {
  readonly group: string;
  /** Whether the user specified a start position, and must be warned if committed offsets override it. */
  readonly isStartNamed: boolean;
}

export class GroupConsumer {
  readonly #member: GroupMember;
  readonly #clock: Clock;
  #reader: PartitionReader | null = null;
  /** The offsets that the coordinator has stored, by `partitionKey`. */
  #committed = new Map<string, number>();
  #isEnding = false;
  /** Called when the reader has finished or failed. */
  #end: (reading: Promise<void>) => void = () => undefined;
  /** Serializes commits, so that an older commit cannot overwrite a newer one. */
  #committing: Promise<unknown> = Promise.resolve();
  #isFirstGeneration = true;

  constructor(
    private readonly topics: ReadTopics,
    private readonly plan: GroupPlan,
    private readonly printer: Printer,
  ) {
    this.#member = new GroupMember(topics.cluster, plan.group, topics.names);
    this.#clock = topics.cluster.clock;
  }

  /** Always commits and leaves the group at the end. @throws UserError, including when the final commit fails */
  async run(stop: Promise<void>): Promise<void> {
    const read = new Promise<void>((resolve) => (this.#end = resolve));
    try {
      await Promise.race([stop, read, this.#takePart()]);
    } catch (error) {
      await this.#finish().catch((also: unknown) => this.#noteError(also));
      throw error;
    }
    await this.#finish();
  }

  async #finish(): Promise<void> {
    this.#isEnding = true;
    try {
      await this.#release();
    } finally {
      await within(this.#clock, LEAVE_MS, this.#member.leave(), undefined);
    }
  }

  async #takePart(): Promise<void> {
    while (!this.#isEnding) {
      const [assigned, committed] = await this.#join();
      if (this.#isEnding) return;
      this.#noteAssignment(assigned, committed);
      this.#committed = new Map(committed);
      const plan = { ...this.plan, resume: committed, assigned: new Set(assigned.map(partitionKey)) };
      const reader = (this.#reader = new PartitionReader(this.topics, plan, this.printer));
      const reading = reader.run();
      const onEnd = () => (reader.isStopped ? undefined : this.#end(reading));
      reading.then(onEnd, onEnd);
      await this.#beatUntilRebalance(reader);
      if (this.#isEnding) return;
      await this.#release().catch((error: unknown) => this.#noteError(error));
      this.#reader = null;
    }
  }

  async #join(): Promise<readonly [readonly TopicPartition[], ReadonlyMap<string, number>]> {
    const { group, follow } = this.plan;
    let reason =
      "the rebalance is waiting for all members to rejoin, or for the session of a killed member to time out";
    const slow = this.#clock.after(SLOW_JOIN_MS, () => {
      if (!this.#isEnding) this.#note(`still joining group ${group}: ${reason}`);
    });
    const attempt = async () => {
      const assigned = await this.#member.join();
      await this.topics.refresh();
      return [assigned, await this.#member.committed()] as const;
    };
    const retryPolicy = { ...LONG, ...(!follow && { forMs: GIVE_UP_MS }) };
    try {
      for (; ; await this.#clock.sleep(LONG.everyMs)) {
        const noted = () =>
          attempt().catch((error: unknown) => {
            if (mustRejoin(error)) return null;
            if (error instanceof Retriable) reason = error.message;
            throw error;
          });
        const joined = await retryFor(this.#clock, retryPolicy, noted, () => this.#isEnding);
        if (joined !== null) return joined;
      }
    } finally {
      slow.cancel();
    }
  }

  /** Also returns after a session timeout without a response, because the partitions may have been reassigned. */
  async #beatUntilRebalance(reader: PartitionReader): Promise<void> {
    let [lastResponseMs, watchedMs] = [this.#clock.nowMs(), this.#clock.nowMs()];
    for (;;) {
      await this.#clock.sleep(HEARTBEAT_MS);
      if (this.#isEnding) return;
      try {
        await this.#member.heartbeat();
        lastResponseMs = this.#clock.nowMs();
        await this.#commit(reader);
        if (lastResponseMs - watchedMs < WATCH_MS) continue;
        watchedMs = lastResponseMs;
        if (await nullOnError(this.#member.isAssignmentStale(), Retriable)) return;
      } catch (error) {
        if (mustRejoin(error)) return;
        if (!(error instanceof Retriable)) throw error;
        if (this.#clock.nowMs() - lastResponseMs >= SESSION_MS) return;
      }
    }
  }

  /** Stops reading, and commits the offsets of the printed records. */
  async #release(): Promise<void> {
    const reader = this.#reader;
    if (reader === null) return;
    reader.stop();
    await within(this.#clock, SETTLE_MS, this.printer.settled(), undefined);
    try {
      await retryFor(this.#clock, SHORT, () => this.#commit(reader));
    } catch (error) {
      if (!(error instanceof UserError)) throw error;
      throw error.prepend(
        `the offsets of the last records were not committed, so group ${this.plan.group} will receive those records again: `,
      );
    }
  }

  #commit(reader: PartitionReader): Promise<void> {
    const commit = this.#committing.then(async () => {
      const moved = reader.positions.filter((one) => one.offset !== this.#committed.get(partitionKey(one)));
      if (moved.length === 0) return;
      await this.#member.commit(moved);
      for (const one of moved) this.#committed.set(partitionKey(one), one.offset);
    });
    this.#committing = commit.catch(() => undefined);
    return commit;
  }

  #noteAssignment(assigned: readonly TopicPartition[], committed: ReadonlyMap<string, number>): void {
    const { group, isStartNamed } = this.plan;
    const isAll = assigned.length === this.topics.partitions.length;
    if (assigned.length === 0) this.#note(`all partitions are assigned to other members of group ${group}`);
    else if (!isAll || !this.#isFirstGeneration)
      this.#note(`group ${group} has assigned ${this.topics.named(assigned)}`);
    if (this.#isFirstGeneration && isStartNamed && assigned.some((one) => committed.has(partitionKey(one)))) {
      const command = this.topics.cluster.aim(`kontiki groups reset ${quoted(group)} --to earliest`);
      this.#note(
        `group ${group} resumes at its committed offsets, regardless of --from; run "${command}" to reset the offsets`,
      );
    }
    this.#isFirstGeneration = false;
  }

  #noteError(error: unknown): void {
    if (!(error instanceof UserError)) throw error;
    this.#note(error.message);
  }

  #note(text: string): void {
    this.printer.output.note(text);
  }
}
