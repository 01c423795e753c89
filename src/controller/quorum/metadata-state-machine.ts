/**
 * The Raft state machine for cluster metadata. The leader bases decisions on an image that includes uncommitted
 * records, so that they are pipelined. Each response waits until the image that it is based on is committed. When
 * leadership is lost, the uncommitted image is discarded, and pending outcomes are unknown.
 */
import { assert } from "../../platform/base/assert.js";
import { checkImage } from "../metadata/image-invariants.js";
import { ChangeLog } from "../metadata/change-log.js";
import { ClusterImage } from "../metadata/image-implementation.js";
import { Publisher } from "../metadata/stream-to-brokers.js";
import { decodeBatch, encodeBatch, type MetadataRecord } from "../metadata/records.js";
import { replay } from "../metadata/replay.js";
import { snapshotBlocks, SnapshotLoader } from "../metadata/snapshot.js";
import type { Leadership, Quorum, StateMachine } from "../raft/quorum-interfaces.js";
import type { Entry, LogPoint } from "../raft/types.js";
import type { World } from "../../platform/world/world.js";
import { batchesAfterRecovery } from "../coordination/decide/after-quorum-recovery.js";
import { recoveriesBefore } from "../raft/unsafe-recovery.js";
import type { Decision } from "../coordination/decide/context.js";
import type { DecisionLog, Outcome } from "../coordination/metadata-storage-interface.js";

/** Larger images skip the invariant check, which would block the event loop. Tests and the simulator check any size. */
const CHECKED_MAX = 10_000;

interface Pending {
  readonly index: number;
  readonly term: number;
  readonly settle: (committed: boolean) => void;
}

export class MetadataStateMachine implements StateMachine, DecisionLog {
  readonly publisher = new Publisher();
  #quorum: Quorum | null = null;
  /** The committed and applied metadata. */
  #image = ClusterImage.empty;
  /** The image including uncommitted proposals. Only the leader has one. */
  #newest: ClusterImage | null = null;
  #newestIndex = 0;
  #pending: Pending[] = [];
  #leadership: Leadership = { leader: null, term: 0, self: false, ready: false };

  /** @param founding the first records of a new cluster */
  constructor(
    readonly world: World,
    readonly founding: (clusterId: string) => readonly MetadataRecord[],
    readonly onLeadership: (change: Leadership) => void,
    /** `before` is null after a snapshot. */
    readonly onApplied: (image: ClusterImage, changes: ChangeLog, before: ClusterImage | null) => void,
  ) {}

  attach(quorum: Quorum): void {
    this.#quorum = quorum;
  }

  get image(): ClusterImage {
    return this.#image;
  }

  /** The image on which decisions are based, or null while this controller is not active. */
  get newest(): ClusterImage | null {
    return this.#newest;
  }

  /** The number of decisions that are waiting for a commit. */
  get pendingCount(): number {
    return this.#pending.length;
  }

  get standing(): Leadership {
    return this.#leadership;
  }

  /**
   * Runs `decision` on the newest image and proposes its records. Resolves once they are committed, or once the commit
   * can no longer be confirmed. A rejection or a read commits nothing, so it confirms leadership with `readIndex`
   * instead. Otherwise a deposed leader could return stale results.
   */
  async decide<Reply>(decision: (image: ClusterImage) => Decision<Reply>): Promise<Outcome<Reply>> {
    const image = this.#newest;
    const quorum = this.#quorum;
    const leader = this.#leadership.leader;
    if (image === null || quorum === null) return { ok: false, leader, unknown: false };
    const { records, reply } = decision(image);
    if (records.length > 0) {
      const proposal = quorum.propose(encodeBatch(records, image));
      if (!proposal.ok) return { ok: false, leader: proposal.leader, unknown: false };
      this.#newest = replay(image, records, BigInt(proposal.index));
      this.#newestIndex = proposal.index;
    }
    const index = this.#newestIndex;
    const position = this.#newest?.position ?? image.position;
    const { term } = this.#leadership;
    const changed = records.length > 0;
    if (index > Number(this.#image.position)) {
      const committed = await new Promise<boolean>((resolve) => this.#pending.push({ index, term, settle: resolve }));
      if (!committed) return { ok: false, leader: this.#leadership.leader, unknown: changed };
      if (changed) return { ok: true, reply, position };
    }
    const point = await quorum.readIndex();
    return point.ok ? { ok: true, reply, position } : { ok: false, leader: this.#leadership.leader, unknown: false };
  }

  // ---- StateMachine

  apply(entry: Entry): void {
    if (entry.kind !== "data") return;
    const changes = new ChangeLog();
    const before = this.#image;
    const position = BigInt(entry.index);
    this.#image = this.publisher.committed({ position, bytes: entry.payload }, () =>
      replay(before, decodeBatch(entry.payload), position, changes),
    );
    this.onApplied(this.#image, changes, before);
    const waiting = this.#pending.findIndex((one) => one.index > entry.index);
    const due = this.#pending.splice(0, waiting < 0 ? this.#pending.length : waiting); // `#pending` is sorted by index
    for (const one of due) one.settle(one.term === entry.term);
  }

  snapshot(): Iterator<Uint8Array> {
    return snapshotBlocks(this.#image);
  }

  async restore(_: LogPoint, blocks: AsyncIterable<Uint8Array>): Promise<void> {
    const loader = new SnapshotLoader();
    for await (const block of blocks) loader.add(block);
    this.#image = loader.finish();
    this.publisher.restored(this.#image);
    const changes = new ChangeLog();
    for (const { id } of this.#image.brokers()) changes.brokers.add(id); // topics may be too many to list
    this.onApplied(this.#image, changes, null);
  }

  leadership(change: Leadership): void {
    const was = this.#leadership;
    this.#leadership = change;
    if (change.ready && !(was.ready && was.term === change.term)) {
      this.#newest = this.#image;
      this.#newestIndex = Number(this.#image.position);
      if (this.#image.partitionCount <= CHECKED_MAX) checkImage(this.#image, false);
      this.#found();
      for (const records of batchesAfterRecovery(this.#image, recoveriesBefore(change.term)))
        this.world.own(
          this.decide(() => ({ records, reply: null })),
          "skipping lost epochs and producer ids",
        );
    }
    if (!change.ready) {
      this.#newest = null;
      const lost = this.#pending;
      this.#pending = [];
      for (const one of lost) one.settle(false);
    }
    this.onLeadership(change);
  }

  /** Writes the initial records if the cluster is new. */
  #found(): void {
    const clusterId = this.#quorum?.status().clusterId ?? "";
    if (this.#image.clusterId !== "" || clusterId === "") return;
    const founding = this.decide(() => ({ records: this.founding(clusterId), reply: null }));
    this.world.own(founding, "founding the metadata");
    assert(this.#newest !== null, "an active controller has an image to decide on");
  }
}
