/**
 * Gives all replicas the same records after tiering was disabled. A replica that relied on the bucket starts later than
 * the others, which would delete their older records whenever it becomes leader. The leader therefore raises its start
 * to the highest one, once. The marker is in the metadata, so a new or restarted leader continues.
 */
import { alignmentMarker } from "../../../controller/metadata/tier-table.js";
import { type NodeId, offset } from "../../../platform/base/branded-id-types.js";
import type { World } from "../../../platform/world/world.js";
import type { ReplicaChangeNotifier } from "../replica-change-notifier.js";
import type { ReplicaManagerParts } from "../replica-manager-dependencies.js";
import type { Replica } from "../replica.js";
import type { LeaderView } from "./isr-and-watermark-rules.js";

/** The first wait also lets the followers learn of the change, and report their last deletion of uploaded segments. */
const POLL_MS = 1_000;
const COMMIT_MS = 5_000;

export class LogStartAligner {
  readonly #aligning = new Set<LeaderView>();
  #unsubscribe: (() => void) | null = null;

  constructor(
    readonly world: World,
    readonly parts: Pick<ReplicaManagerParts, "coordination" | "directories">,
    readonly signal: Pick<ReplicaChangeNotifier, "onAny">,
  ) {}

  /** Watches the replicas only while a marker may exist. Must run before the metadata is applied to them. */
  onImage(): void {
    if (this.parts.coordination.image.tiers.tombstones.size > 0) {
      this.#unsubscribe ??= this.signal.onAny((replica) => this.#onMove(replica));
      return;
    }
    this.#unsubscribe?.();
    this.#unsubscribe = null;
  }

  #onMove(replica: Replica): void {
    const { role } = replica;
    if (role.name !== "leader" || this.#markerOf(replica) === null || this.#aligning.has(role.view)) return;
    this.#aligning.add(role.view);
    this.world.own(this.#align(replica, role.view), "aligning the log start offsets");
  }

  #markerOf({ tier, log, topicId, partition }: Replica): { prefix: string; uploadedEnd: number } | null {
    const { tiers, clusterId } = this.parts.coordination.image;
    if (tier !== null || log.isClosed) return null;
    const prefix = alignmentMarker(clusterId, topicId, partition);
    const uploadedEnd = tiers.tombstones.get(prefix);
    return typeof uploadedEnd === "number" ? { prefix, uploadedEnd } : null;
  }

  async #align(replica: Replica, view: LeaderView): Promise<void> {
    /** Only a follower's first start counts: its clock or full disk must not delete records everywhere later. */
    const starts = new Map<NodeId, number>();
    for (;;) {
      await this.world.clock.sleep(POLL_MS);
      const marker = this.#markerOf(replica);
      if (marker === null || replica.role.name !== "leader" || replica.role.view !== view) break;
      const { prefix, uploadedEnd } = marker;
      for (const [id, { logStart }] of view.followers)
        if (logStart >= 0 && view.isr.includes(id) && !starts.has(id)) starts.set(id, logStart);
      // Tiering cannot have caused a start beyond the uploaded records.
      const to = Math.max(replica.log.start, ...[...starts.values()].filter((start) => start <= uploadedEnd));
      if (to > replica.log.start) await this.#raise(replica, Math.min(to, replica.highWatermark));
      else if ([...view.followers].every(([id, { logStart }]) => starts.has(id) && logStart >= to))
        await this.parts.coordination.admin({ kind: "update-tier", update: { op: "forget", prefix } }, COMMIT_MS);
    }
    this.#aligning.delete(view);
  }

  async #raise(replica: Replica, to: number): Promise<void> {
    const { log } = replica;
    const from = log.start;
    if (to > from) await this.parts.directories.attend(log, log.raiseStart(offset(to), log.watchTier()));
    if (log.start === from) return;
    this.world.logger.info(
      { log: log.key, from, to: log.start },
      "tiered storage is disabled: deleted the records that another replica had only in the bucket",
    );
    replica.notifyMoved();
  }
}
