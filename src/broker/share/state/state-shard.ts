/**
 * The share partitions in one partition of `__share_group_state`.
 *
 * The topic is not compacted, because all updates of a share partition have the same key. Instead, the log is pruned
 * when it has grown enough: every share partition, even an idle one, gets a new snapshot, and the log start offset
 * advances to the first of them. The log's size and load time therefore depend on the current state, not on its
 * history.
 */
import { assert } from "../../../platform/base/assert.js";
import type { MetadataImage } from "../../../controller/metadata/image-interfaces.js";
import type { ErrorName } from "../../../protocol/wire/errors.js";
import { ProtocolError } from "../../../protocol/wire/message.js";
import { ShardMemory, stringBytes } from "../../shards/coordinator-memory-accounting.js";
import { PendingReplies, type Reply } from "../../shards/pending-replies.js";
import type { CoordinatorShard, PrunedLog, StoredRecord } from "../../shards/coordinator-shard.js";
import type { World } from "../../../platform/world/world.js";
import type { SharePartitionKey } from "../persister.js";
import type { Change } from "./state-transitions.js";
import { hasPartition, keyText, snapshotOf, type StoredState } from "./share-state.js";
import { StateLoader, type FoundState } from "./state-loader.js";
import { stateRecord } from "./state-records.js";

/**
 * The minimum size of keys and values at which the log is pruned: about 200 updates. Each pruning costs every replica
 * an fsync, while each retained update costs a new coordinator 20 µs.
 */
export const PRUNE_MIN_BYTES = 16 * 1024;
/**
 * The log is pruned when it reaches this multiple of the snapshots' size, so that snapshots are at most a third of all
 * writes.
 */
const PRUNE_AT_FACTOR = 3;

const ENTRY_BYTES = 480;
const BATCH_BYTES = 80;
/** The cost of decoding or encoding a state without batches, in time-slicing steps. */
const STATE_STEPS = 10;

/** The heap usage of a share partition. The group id counts twice, for the key object and the key string. */
export function stateBytes({ groupId }: SharePartitionKey, state: StoredState | null): number {
  return ENTRY_BYTES + 2 * stringBytes(groupId) + (state?.stateBatches.length ?? 0) * BATCH_BYTES;
}

interface StateEntry extends Omit<FoundState, "decode"> {
  /** Null after loading, until the state is decoded on first access. */
  state: StoredState | null;
}

export class StateShard implements CoordinatorShard {
  /** When loading finished, on the monotonic clock. */
  loadedMs = Infinity;
  readonly #entries = new Map<string, StateEntry>();
  /** States that were loaded but not accessed yet. */
  readonly #undecoded = new Map<string, FoundState>();
  /** Share partitions with a record that is not appended yet. */
  readonly #queued = new Set<string>();
  readonly #replies = new PendingReplies();
  readonly #loader = new StateLoader();
  #log: PrunedLog | null = null;
  /** The total size of keys and values in the log, and in the current snapshots. */
  #logBytes = 0;
  #snapshotBytes = 0;
  #isPruning = false;

  constructor(
    readonly world: World,
    readonly metadata: { readonly image: Pick<MetadataImage, "topicById"> },
    readonly pruneMinBytes = PRUNE_MIN_BYTES,
    readonly memory = new ShardMemory(),
  ) {}

  get log(): PrunedLog {
    assert(this.#log !== null, "a shard is used once it is loaded");
    return this.#log;
  }

  /** Returns a share partition's state, after appending any queued write. */
  state(name: string): StoredState | null {
    if (this.#queued.has(name)) this.log.flush();
    this.#decode(name);
    return this.#entries.get(name)?.state ?? null;
  }

  /** A live view, which may be iterated across awaits. */
  *entries(): Iterable<{ readonly key: SharePartitionKey; readonly state: StoredState }> {
    for (const [name, entry] of this.#entries) {
      this.#decode(name);
      if (entry.state !== null) yield { key: entry.key, state: entry.state };
    }
  }

  /**
   * @param change must be based on the result of `state`, with no `await` in between
   * @param reply receives null once the change is committed, or an error
   */
  change(name: string, key: SharePartitionKey, change: Change, reply: Reply): void {
    const record = stateRecord(key, change, this.world.clock.wallMs());
    const bytes = record.key.length + (record.value?.length ?? 0);
    const once = this.#replies.add(reply);
    this.#queued.add(name);
    this.log.write({
      records: [record],
      appended: () => {
        this.#queued.delete(name);
        this.#apply(name, key, change, bytes);
      },
      rejected: (error) => {
        this.#queued.delete(name);
        once(error);
      },
      late: () => once("REQUEST_TIMED_OUT"),
      committed: () => {
        once(null);
        this.#pruneIfDue();
      },
    });
  }

  /** Deletes the state of deleted topics. If the log rejects a tombstone, the next pruning or load retries. */
  dropDeletedTopics(): void {
    const task = "dropping the share state of deleted topics";
    const dropped = this.#forEach(task, (name, key) => {
      if (!hasPartition(this.metadata.image, key))
        this.change(name, key, { do: "delete", next: null }, () => undefined);
    });
    this.world.own(dropped, task);
  }

  replay(record: StoredRecord): void {
    this.#logBytes += record.keyBytes + Math.max(0, record.valueBytes);
    this.#loader.add(record);
  }

  replayMarker(): void {
    // This topic has no transactional writes.
  }

  *prepare(): Iterable<number> {
    const faults: string[] = [];
    for (const found of this.#loader.drain(faults)) {
      const { key, bytes } = found;
      const name = keyText(key);
      this.#undecoded.set(name, found);
      this.#entries.set(name, { key, bytes, state: null });
      this.memory.add(stateBytes(key, null));
      this.#snapshotBytes += bytes;
      yield STATE_STEPS;
    }
    this.#logFaults(faults);
  }

  onLoaded(log: PrunedLog): void {
    this.#log = log;
    this.loadedMs = this.world.clock.nowMs();
    this.dropDeletedTopics();
  }

  onClosed(): void {
    this.#replies.close();
  }

  #decode(name: string): void {
    const found = this.#undecoded.get(name);
    if (found === undefined) return;
    this.#undecoded.delete(name);
    try {
      const entry = this.#entries.get(name) as StateEntry;
      entry.state = found.decode();
      this.memory.add(entry.state.stateBatches.length * BATCH_BYTES);
    } catch (error) {
      if (!(error instanceof ProtocolError)) throw error;
      this.#entries.delete(name);
      this.memory.add(-stateBytes(found.key, null));
      this.#snapshotBytes -= found.bytes;
      this.#logFaults([error.message]);
    }
  }

  /** Visits the current state of every share partition in slices, for as long as this broker leads. */
  async #forEach(task: string, visit: (name: string, key: SharePartitionKey, state: StoredState) => void) {
    const slice = this.world.slices.task(task);
    for (const [name, { key }] of this.#entries) {
      if (!this.log.leading) return;
      const state = this.state(name);
      if (state !== null) visit(name, key, state);
      if (slice.isOver(STATE_STEPS + (state?.stateBatches.length ?? 0))) await slice.next();
    }
  }

  #logFaults(faults: readonly string[]): void {
    if (faults.length > 0)
      this.world.logger.error({ count: faults.length, detail: faults[0] }, "skipped unreadable share partition state");
  }

  #apply(name: string, key: SharePartitionKey, change: Change, bytes: number): void {
    const before = this.#entries.get(name);
    if (before !== undefined) this.memory.add(-stateBytes(key, before.state));
    if (change.next !== null) this.memory.add(stateBytes(key, change.next));
    this.#logBytes += bytes;
    if (change.do === "update") {
      assert(before !== undefined, "an update follows a snapshot");
      before.state = change.next;
      return;
    }
    this.#snapshotBytes += (change.next === null ? 0 : bytes) - (before?.bytes ?? 0);
    if (change.next === null) this.#entries.delete(name);
    else this.#entries.set(name, { key, state: change.next, bytes });
  }

  #pruneIfDue(): void {
    if (this.#isPruning || this.#logBytes < Math.max(this.pruneMinBytes, PRUNE_AT_FACTOR * this.#snapshotBytes)) return;
    this.#isPruning = true;
    this.world.own(this.#prune(), "pruning the state of share groups");
  }

  /** Nothing is deleted unless all new snapshots are committed. */
  async #prune(): Promise<void> {
    const { log } = this;
    log.flush();
    const { end } = log;
    const redundantBytes = this.#logBytes;
    const written: Promise<ErrorName | null>[] = [];
    await this.#forEach("pruning share state", (name, key, state) => {
      const change: Change = hasPartition(this.metadata.image, key)
        ? { do: "snapshot", next: snapshotOf(state) }
        : { do: "delete", next: null };
      written.push(new Promise((resolve) => this.change(name, key, change, resolve)));
    });
    if (!log.leading) return;
    const errors = await Promise.all(written);
    if (errors.every((error) => error === null) && (await log.allCommitted())) {
      await log.raiseStart(end);
      this.#logBytes -= redundantBytes;
    }
    this.#isPruning = false;
  }
}
