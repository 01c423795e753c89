/**
 * The share partitions in one partition of `__share_group_state`.
 *
 * The topic is not compacted, since all updates of a share partition have one key. Instead, once the log has grown enough, every share partition gets a new
 * snapshot, idle ones too, and the log start is raised to the first of them. So the log's size, and the time to load it, follow the state and not its history.
 */
import { assert } from "../../base/assert.js";
import type { MetadataImage } from "../../metadata/image.js";
import type { ErrorName } from "../../protocol/errors.js";
import { ProtocolError } from "../../protocol/schema.js";
import { PendingReplies, type Reply } from "../../shards/pending-replies.js";
import type { CoordinatorShard, PrunedLog } from "../../shards/shard.js";
import type { StoredRecord } from "../../shards/stored-record.js";
import type { World } from "../../world/world.js";
import type { SharePartitionKey } from "../persister.js";
import type { Change } from "./decide.js";
import { applyUpdate, hasPartition, keyText, snapshotOf, type StoredState } from "./share-state.js";
import { decodeStateRecord, stateRecord } from "./state-records.js";

/** Bytes of keys and values between two prunings: some 1,500 updates, which load in a few milliseconds. Each pruning costs every replica a sync. */
export const PRUNE_LEAST_BYTES = 128 * 1024;
/** A larger state is pruned once the log has this many times its size, so that snapshots are at most a third of what is written. */
const PRUNE_AT_FACTOR = 3;

interface Entry {
  readonly key: SharePartitionKey;
  state: StoredState;
  /** Of its last snapshot. */
  readonly bytes: number;
}

export class StateShard implements CoordinatorShard {
  /** On the monotonic clock. */
  loadedMs = Infinity;
  readonly #entries = new Map<string, Entry>();
  /** Share partitions with a record that is not appended yet. */
  readonly #queued = new Set<string>();
  readonly #replies = new PendingReplies();
  #log: PrunedLog | null = null;
  /** Keys and values in the log, and those of the snapshots in force. */
  #logBytes = 0;
  #snapshotBytes = 0;
  #isPruning = false;
  #skipped = 0;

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
    return this.#entries.get(name)?.state ?? null;
  }

  entries(): Iterable<{ readonly key: SharePartitionKey; readonly state: StoredState }> {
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
        if (change.do === "update") this.#update(name, () => change.next, bytes);
        else this.#snapshot(name, key, change.next, bytes);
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
    for (const [name, { key }] of [...this.#entries])
      if (!hasPartition(this.metadata.image, key) && this.state(name) !== null)
        this.change(name, key, { do: "delete", next: null }, () => undefined);
  }

  replay(stored: StoredRecord): void {
    const { offset } = stored;
    const bytes = stored.keyBytes + Math.max(0, stored.valueBytes);
    try {
      const record = decodeStateRecord(stored);
      const name = keyText(record.key);
      if (record.kind === "update") this.#update(name, (state) => applyUpdate(state, record.update), bytes);
      else this.#snapshot(name, record.key, record.state, bytes);
    } catch (error) {
      if (!(error instanceof ProtocolError)) throw error;
      if (this.#skipped++ === 0)
        this.world.logger.warn({ offset, detail: error.message }, "unreadable record of share state skipped");
    }
  }

  replayMarker(): void {
    // No transaction writes here.
  }

  onLoaded(log: PrunedLog): void {
    this.#log = log;
    this.loadedMs = this.world.clock.nowMs();
    this.dropDeletedTopics();
  }

  onClosed(): void {
    this.#replies.close();
  }

  /** An update whose snapshot was pruned is followed by a newer snapshot, or by the deletion. */
  #update(name: string, next: (state: StoredState) => StoredState, bytes: number): void {
    this.#logBytes += bytes;
    const entry = this.#entries.get(name);
    if (entry !== undefined) entry.state = next(entry.state);
  }

  #snapshot(name: string, key: SharePartitionKey, state: StoredState | null, bytes: number): void {
    this.#logBytes += bytes;
    this.#snapshotBytes += (state === null ? 0 : bytes) - (this.#entries.get(name)?.bytes ?? 0);
    if (state === null) this.#entries.delete(name);
    else this.#entries.set(name, { key, state, bytes });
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
