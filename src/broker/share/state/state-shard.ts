/**
 * The share partitions in one partition of `__share_group_state`.
 *
 * The topic is not compacted, since all updates of a share partition have one key. Instead, once the log has grown enough, every share partition gets a new
 * snapshot, idle ones too, and the log start is raised to the first of them. So the log's size, and the time to load it, follow the state and not its history.
 */
import { assert } from "../../../platform/base/assert.js";
import type { MetadataImage } from "../../../controller/metadata/image.js";
import type { ErrorName } from "../../../protocol/wire/errors.js";
import { ProtocolError } from "../../../protocol/wire/schema.js";
import { PendingReplies, type Reply } from "../../shards/pending-replies.js";
import type { CoordinatorShard, PrunedLog, StoredRecord } from "../../shards/shard.js";
import type { World } from "../../../platform/world/world.js";
import type { SharePartitionKey } from "../persister.js";
import type { Change } from "./decide.js";
import { hasPartition, keyText, snapshotOf, type StoredState } from "./share-state.js";
import { StateLoader, type FoundState } from "./state-loader.js";
import { stateRecord } from "./state-records.js";

/** Bytes of keys and values between two prunings: some 200 updates. Each pruning costs every replica a sync, and each update a new coordinator 20 µs. */
export const PRUNE_LEAST_BYTES = 16 * 1024;
/** A larger state is pruned once the log has this many times its size, so that snapshots are at most a third of what is written. */
const PRUNE_AT_FACTOR = 3;

interface StateEntry extends Omit<FoundState, "decode"> {
  state: StoredState;
}

export class StateShard implements CoordinatorShard {
  /** On the monotonic clock. */
  loadedMs = Infinity;
  readonly #entries = new Map<string, StateEntry>();
  /** Loaded, and not asked for since. */
  readonly #undecoded = new Map<string, FoundState>();
  /** Share partitions with a record that is not appended yet. */
  readonly #queued = new Set<string>();
  readonly #replies = new PendingReplies();
  readonly #loader = new StateLoader();
  #log: PrunedLog | null = null;
  /** Keys and values in the log, and those of the snapshots in force. */
  #logBytes = 0;
  #snapshotBytes = 0;
  #isPruning = false;

  constructor(
    readonly world: World,
    readonly metadata: { readonly image: Pick<MetadataImage, "topicById"> },
    readonly pruneLeastBytes = PRUNE_LEAST_BYTES,
  ) {}

  get log(): PrunedLog {
    assert(this.#log !== null, "a shard is used once it is loaded");
    return this.#log;
  }

  /** With all that was decided before. */
  state(name: string): StoredState | null {
    if (this.#queued.has(name)) this.log.flush();
    this.#decode(name);
    return this.#entries.get(name)?.state ?? null;
  }

  entries(): Iterable<{ readonly key: SharePartitionKey; readonly state: StoredState }> {
    this.#decodeAll();
    return this.#entries.values();
  }

  /** @param change decided on what `state` returned in this turn. @param reply null once it is committed */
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
      refused: (error) => {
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

  /** What is refused now is dropped with the next pruning, or after the next load. */
  dropDeletedTopics(): void {
    for (const [name, { key }] of [...this.#entries, ...this.#undecoded])
      if (!hasPartition(this.metadata.image, key) && this.state(name) !== null)
        this.change(name, key, { do: "delete", next: null }, () => undefined);
  }

  replay(record: StoredRecord): void {
    this.#logBytes += record.keyBytes + Math.max(0, record.valueBytes);
    this.#loader.add(record);
  }

  replayMarker(): void {
    // No transaction writes here.
  }

  onLoaded(log: PrunedLog): void {
    const { entries, faults } = this.#loader.finish();
    for (const entry of entries) {
      this.#undecoded.set(keyText(entry.key), entry);
      this.#snapshotBytes += entry.bytes;
    }
    this.#logFaults(faults);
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
      this.#entries.set(name, { key: found.key, bytes: found.bytes, state: found.decode() });
    } catch (error) {
      if (!(error instanceof ProtocolError)) throw error;
      this.#snapshotBytes -= found.bytes;
      this.#logFaults([error.message]);
    }
  }

  #decodeAll(): void {
    for (const name of this.#undecoded.keys()) this.#decode(name);
  }

  #logFaults(faults: readonly string[]): void {
    if (faults.length > 0)
      this.world.logger.error(
        { count: faults.length, detail: faults[0] },
        "unreadable state of share partitions skipped",
      );
  }

  #apply(name: string, key: SharePartitionKey, change: Change, bytes: number): void {
    const before = this.#entries.get(name);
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
    if (this.#isPruning || this.#logBytes < Math.max(this.pruneLeastBytes, PRUNE_AT_FACTOR * this.#snapshotBytes))
      return;
    this.#isPruning = true;
    this.world.own(this.#prune(), "pruning the state of share groups");
  }

  /** Nothing is deleted unless all new snapshots are committed. */
  async #prune(): Promise<void> {
    const { log } = this;
    log.flush();
    this.#decodeAll();
    const { end } = log;
    const redundantBytes = this.#logBytes;
    const written = [...this.#entries].map(([name, { key, state }]) => {
      const change: Change = hasPartition(this.metadata.image, key)
        ? { do: "snapshot", next: snapshotOf(state) }
        : { do: "delete", next: null };
      return new Promise<ErrorName | null>((resolve) => this.change(name, key, change, resolve));
    });
    const errors = await Promise.all(written);
    if (errors.every((error) => error === null) && (await log.allCommitted())) {
      await log.raiseStart(end);
      this.#logBytes -= redundantBytes;
    }
    this.#isPruning = false;
  }
}
