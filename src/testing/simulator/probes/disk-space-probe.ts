/**
 * Tracks when each simulated volume last ran out of space or regained it, and how long the nodes have been free of
 * other faults.
 */
import { nearBytesOf, reserveBytesOf } from "../../../broker/log/directory/free-space-levels.js";
import type { SimNode } from "../cluster/node.js";
import { controllerAmong } from "../find-active-controller.js";
import { BUCKET_KINDS, VOLUME_KINDS } from "../faults/injector-registry.js";
import type { Run } from "../run-types.js";
import type { RaftProbe } from "./raft-probe.js";

/** A full volume counts as recovered once its free space exceeds this multiple of the reserve. */
const RECOVERY_FACTOR = 9 / 8;
/**
 * A node may underestimate its free space by this much. It counts batches before they are written, and notices freed
 * space only at its next measurement, which follows this many appended bytes (log/directory/disk-space-monitor.ts).
 */
const IN_FLIGHT_BYTES = 64 * 1024;
/** The free space needed for the metadata log, and for recreating a ballast file. */
const METADATA_BYTES = 64 * 1024;
/** How long the nodes may take to recover from another fault, and from a start. */
const AFTERMATH_MS = 10_000;
const STARTED_MS = 5_000;

export interface VolumeSpace {
  /** Whether the volume works and its free space exceeds the reserve. */
  hasSpace: boolean;
  /**
   * Whether the node may have considered itself below the reserve, and has not since had enough free space to accept
   * writes again.
   */
  mayReject: boolean;
  /** When `hasSpace` last changed, or when the node's own estimate may last have disagreed with it. */
  sinceMs: number;
  /** When free space was last near or below the reserve. */
  nearMs: number;
  /** When there was last too little space even for the metadata log. */
  exhaustedMs: number;
}

interface NodeSpace {
  readonly node: SimNode;
  /** In the order of `node.volumes`. */
  readonly volumes: readonly VolumeSpace[];
  process: object | null;
  startedMs: number;
}

export class DiskSpaceProbe {
  /** Whether the plan has volume faults. Otherwise, all volumes always have enough space. */
  readonly isActive: boolean;
  readonly #nodes: readonly NodeSpace[];

  /** The number of terms that had a leader, and the time of the latest election. */
  #elected = { count: 0, atMs: 0 };

  constructor(
    private readonly run: Run,
    private readonly raft: Pick<RaftProbe, "leaders">,
  ) {
    this.isActive = run.plan.faults.some(({ kind }) => VOLUME_KINDS.has(kind));
    this.#nodes = run.cluster.nodes.map((node) => ({
      node,
      volumes: node.volumes.map(() => ({
        hasSpace: true,
        mayReject: false,
        sinceMs: 0,
        nearMs: -Infinity,
        exhaustedMs: -Infinity,
      })),
      process: null,
      startedMs: 0,
    }));
  }

  /** Called after each event. */
  observe(): void {
    if (!this.isActive) return;
    const { nowMs } = this.run.sim;
    if (this.raft.leaders.size !== this.#elected.count) this.#elected = { count: this.raft.leaders.size, atMs: nowMs };
    for (const known of this.#nodes) {
      const { node, volumes } = known;
      if (!node.isUp || known.process !== node.current) known.startedMs = nowMs;
      known.process = node.current;
      volumes.forEach((space, i) => {
        const volume = node.machine.disk.volume(node.volumes[i] ?? "");
        const freeBytes = node.machine.disk.freeBytes(volume);
        const reserveBytes = reserveBytesOf(volume.capacityBytes, node.reserve);
        if (freeBytes < nearBytesOf(reserveBytes)) space.nearMs = nowMs;
        if (freeBytes < METADATA_BYTES) space.exhaustedMs = nowMs;
        const minBytes = space.hasSpace ? reserveBytes : reserveBytes * RECOVERY_FACTOR;
        const hasSpace = !volume.failed && freeBytes > Math.max(minBytes, METADATA_BYTES);
        space.mayReject = freeBytes <= reserveBytes * (space.mayReject ? RECOVERY_FACTOR : 1) + IN_FLIGHT_BYTES;
        const isInDoubt = !volume.failed && freeBytes > reserveBytes && space.mayReject;
        if (hasSpace !== space.hasSpace || isInDoubt) space.sinceMs = nowMs;
        space.hasSpace = hasSpace;
      });
    }
  }

  /** Returns the state of each of the node's volumes. The first volume holds the metadata log. */
  of(id: number): readonly Readonly<VolumeSpace>[] {
    return this.#nodes[id - 1]?.volumes ?? [];
  }

  /** Returns the state of the volume that holds this path. */
  at(id: number, path: string): Readonly<VolumeSpace> | undefined {
    const { machine, volumes } = this.run.cluster.node(id);
    return this.of(id)[volumes.findIndex((one) => machine.disk.volume(one) === machine.disk.volume(path))];
  }

  /** When a volume of any of these nodes last ran out of space or regained it. */
  changedMs(ids: readonly number[]): number {
    return Math.max(0, ...ids.flatMap((id) => this.of(id).map(({ sinceMs }) => sinceMs)));
  }

  /**
   * Since when this node, or by default every node, has had only volume and bucket faults. The result is in the future
   * while other faults are active.
   */
  calmSinceMs(id?: number): number {
    const { plan, sim } = this.run;
    if (sim.nowMs >= plan.phases.faultsMs) return Infinity; // later phases have faults that the plan does not list
    const others = plan.faults.filter(
      ({ kind, atMs, nodes }) =>
        atMs <= sim.nowMs &&
        !VOLUME_KINDS.has(kind) &&
        !BUCKET_KINDS.includes(kind) &&
        (id === undefined || nodes.includes(id)),
    );
    return Math.max(0, ...others.map(({ atMs, forMs }) => atMs + forMs + AFTERMATH_MS));
  }

  /**
   * Since when all nodes have run undisturbed under one controller, with enough disk space for the metadata log on a
   * majority of voters.
   */
  steadySinceMs(): number {
    const { plan, cluster } = this.run;
    if (controllerAmong(cluster) === null) return Infinity;
    const mayBeRemoved = plan.clients.some(({ kind }) => kind === "voter-admin") ? 1 : 0;
    const spare = Math.max(0, Math.floor((cluster.nodes.length - 1 - mayBeRemoved) / 2));
    const exhausted = this.#nodes.map(({ volumes }) => volumes[0]?.exhaustedMs ?? 0).sort((a, b) => (a > b ? -1 : 1));
    return Math.max(
      this.calmSinceMs(),
      exhausted[spare] ?? 0,
      this.#elected.atMs,
      ...this.#nodes.map(({ startedMs }) => startedMs + STARTED_MS),
    );
  }
}
