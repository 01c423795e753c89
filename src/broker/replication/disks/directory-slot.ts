/** The entries of `log.dirs` with their disks, and the choice of one for a new replica. */
import type { NodeId } from "../../../platform/base/ids.js";
import type { World } from "../../../platform/world/world.js";
import { LogDirectoryRefused } from "../../log/directory/folder-owner.js";
import { openLogDirectory, type LogDirectory } from "../../log/directory/log-directory.js";
import { markUnsynced } from "../../log/directory/mark-unsynced.js";
import type { Reserve, RoomLevel } from "../../log/directory/room.js";
import { DiskGuard } from "./guarded-world.js";
import type { NodeCaches } from "../../log/directory/directory-services.js";

export interface SlotOptions {
  readonly caches?: NodeCaches;
  readonly nodeId: NodeId;
  readonly clusterId: string | null;
  readonly reserve?: () => Reserve;
  readonly journalBytes?: () => number;
  readonly journalGrownMaxBytes?: () => number;
  readonly journalHasHalves?: () => boolean;
  readonly cordoned?: () => readonly string[];
  /** If there is only one path, a failure of its disk halts the broker. */
  readonly paths: readonly string[];
}

/** One entry of `log.dirs` with the disk that is in it: open, or offline. A disk that replaces it gets a new slot. */
export class DirectorySlot {
  /** Null if it could not be opened. */
  directory: LogDirectory | null = null;
  /** The World for everything that is read or written there. */
  readonly world: World;
  /** The high watermarks as they were checkpointed before the start, by folder name. */
  highWatermarks: ReadonlyMap<string, number> = new Map();
  /** Logs that are being opened. */
  opening = 0;
  readonly #guard: DiskGuard | null;

  /** @param onFailure called from within the call that has failed */
  constructor(
    world: World,
    readonly path: string,
    readonly options: SlotOptions,
    onFailure: (slot: DirectorySlot, cause: unknown) => void,
  ) {
    const failed = (cause: unknown) => {
      if (this.directory !== null) markUnsynced(world.disk, path); // the slot's own Disk takes nothing any more
      onFailure(this, cause);
    };
    this.#guard = options.paths.length === 1 ? null : new DiskGuard(world, path, options.paths.length, failed);
    this.world = this.#guard?.world ?? world;
  }

  /** Why it is offline; null while it is not. */
  get failure(): string | null {
    return this.#guard?.failure ?? null;
  }

  /** Null while it is offline. */
  get online(): LogDirectory | null {
    return this.failure === null ? this.directory : null;
  }

  /** @throws LogDirectoryRefused */
  async open(): Promise<void> {
    const directory = await openLogDirectory(this.world, { ...this.options, path: this.path });
    this.highWatermarks = await directory.readHighWatermarks();
    this.directory = directory;
  }

  /** Takes it offline before it is opened. */
  refuse(why: string): void {
    this.#guard?.fail(new LogDirectoryRefused(why));
  }

  /**
   * Is this error the failure of the disk, or a consequence of it? The slot is offline then, and the broker goes on.
   */
  absorbs(error: unknown): boolean {
    return this.#guard?.absorbs(error) ?? false;
  }
}

export interface Candidate {
  /** How many logs are open there, or being opened. */
  readonly logs: number;
  readonly freeBytes: number;
  readonly level: RoomLevel;
  readonly isCordoned: boolean;
}

/**
 * Chooses the log directory of a new replica.
 *
 * Directories get logs in proportion to their free room. The one with most room alone would get all partitions of a
 * new topic, which are empty at first. One that is cordoned or has no room is taken only if all are.
 */
export function place<One extends Candidate>(candidates: readonly One[]): One | null {
  const rank = ({ level, isCordoned }: One) =>
    (level === "none" ? 4 : level === "reserve" ? 2 : 0) + Number(isCordoned);
  const load = ({ logs, freeBytes }: One) => (logs + 1) / Math.max(1, freeBytes);
  return candidates.toSorted((a, b) => rank(a) - rank(b) || load(a) - load(b))[0] ?? null;
}
