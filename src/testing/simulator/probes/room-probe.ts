/** Since when the volumes of each node have room or lack it, measured on the simulated disks, and since when nothing else has disturbed the nodes. */
import { nearBytesOf, reserveBytesOf } from "../../../broker/log/directory/room.js";
import type { SimNode } from "../cluster/node.js";
import { controllerAmong } from "../controllers.js";
import { VOLUME_KINDS } from "../faults/fault-injectors.js";
import type { Run } from "../run.js";
import type { RaftProbe } from "./raft-probe.js";

/** A volume that lacked room has it again with this multiple of the reserve. */
const ROOM_AGAIN = 9 / 8;
/**
 * A node may count itself below its reserve while the disk has so much more: it counts batches before they are written, and learns of freed bytes only when it
 * measures again, which is after this many bytes of appends (log/directory/room-watch.ts).
 */
const IN_FLIGHT_BYTES = 64 * 1024;
/** Enough for the metadata log, and to write a ballast file again. */
const METADATA_BYTES = 64 * 1024;
/** How long the nodes may take to recover from another fault, and from a start. */
const AFTERMATH_MS = 10_000;
const STARTED_MS = 5_000;

export interface VolumeRoom {
  /** It works, and has more free than its reserve. */
  hasRoom: boolean;
  /** The node may have counted itself below its reserve, and the disk has not had enough since for it to take records again. */
  mayRefuse: boolean;
  /** When `hasRoom` last changed, or the node may have seen it the other way. */
  sinceMs: number;
  /** When it was last near its reserve, or below it. */
  nearMs: number;
  /** When not even the metadata log had room. */
  exhaustedMs: number;
}

interface NodeRoom {
  readonly node: SimNode;
  /** In the order of `node.volumes`. */
  readonly volumes: readonly VolumeRoom[];
  process: object | null;
  startedMs: number;
}

export class RoomProbe {
  /** Whether the plan has faults of volumes; otherwise all have room at all times. */
  readonly isActive: boolean;
  readonly #nodes: readonly NodeRoom[];

  /** Terms that had a leader, and when the last one got it. */
  #elected = { count: 0, atMs: 0 };

  constructor(
    private readonly run: Run,
    private readonly raft: Pick<RaftProbe, "leaders">,
  ) {
    this.isActive = run.plan.faults.some(({ kind }) => VOLUME_KINDS.has(kind));
    this.#nodes = run.cluster.nodes.map((node) => ({
      node,
      volumes: node.volumes.map(() => ({
        hasRoom: true,
        mayRefuse: false,
        sinceMs: 0,
        nearMs: -Infinity,
        exhaustedMs: -Infinity,
      })),
      process: null,
      startedMs: 0,
    }));
  }

  /** Called after each event. */
  look(): void {
    if (!this.isActive) return;
    const { nowMs } = this.run.sim;
    if (this.raft.leaders.size !== this.#elected.count) this.#elected = { count: this.raft.leaders.size, atMs: nowMs };
    for (const known of this.#nodes) {
      const { node, volumes } = known;
      if (!node.isUp || known.process !== node.current) known.startedMs = nowMs;
      known.process = node.current;
      volumes.forEach((room, i) => {
        const volume = node.machine.disk.volume(node.volumes[i] ?? "");
        const freeBytes = node.machine.disk.freeBytes(volume);
        const reserveBytes = reserveBytesOf(volume.capacityBytes, node.reserve);
        if (freeBytes < nearBytesOf(reserveBytes)) room.nearMs = nowMs;
        if (freeBytes < METADATA_BYTES) room.exhaustedMs = nowMs;
        const leastBytes = room.hasRoom ? reserveBytes : reserveBytes * ROOM_AGAIN;
        const hasRoom = !volume.failed && freeBytes > Math.max(leastBytes, METADATA_BYTES);
        room.mayRefuse = freeBytes <= reserveBytes * (room.mayRefuse ? ROOM_AGAIN : 1) + IN_FLIGHT_BYTES;
        const isInDoubt = !volume.failed && freeBytes > reserveBytes && room.mayRefuse;
        if (hasRoom !== room.hasRoom || isInDoubt) room.sinceMs = nowMs;
        room.hasRoom = hasRoom;
      });
    }
  }

  /** Of each volume of a node; the first holds the metadata log. */
  of(id: number): readonly Readonly<VolumeRoom>[] {
    return this.#nodes[id - 1]?.volumes ?? [];
  }

  /** Of the volume that holds a path. */
  at(id: number, path: string): Readonly<VolumeRoom> | undefined {
    const { machine, volumes } = this.run.cluster.node(id);
    return this.of(id)[volumes.findIndex((one) => machine.disk.volume(one) === machine.disk.volume(path))];
  }

  /** When the room of one of these nodes last changed. */
  changedMs(ids: readonly number[]): number {
    return Math.max(0, ...ids.flatMap((id) => this.of(id).map(({ sinceMs }) => sinceMs)));
  }

  /** Since when this node, or each one, has had faults of its volumes only; in the future while it has others. */
  calmSinceMs(id?: number): number {
    const { plan, sim } = this.run;
    if (sim.nowMs >= plan.phases.faultsMs) return Infinity; // from here on faults do not follow the plan
    const others = plan.faults.filter(
      ({ kind, atMs, nodes }) =>
        atMs <= sim.nowMs && !VOLUME_KINDS.has(kind) && (id === undefined || nodes.includes(id)),
    );
    return Math.max(0, ...others.map(({ atMs, forMs }) => atMs + forMs + AFTERMATH_MS));
  }

  /** Since when all nodes have run undisturbed under one controller, and a majority of the voters has had room for the metadata log. */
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
