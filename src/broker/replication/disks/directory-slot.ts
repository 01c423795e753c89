/** The state of each entry in `log.dirs`, and the choice of a log directory for a new replica. */
import type { NodeId } from "../../../platform/base/branded-id-types.js";
import type { World } from "../../../platform/world/world.js";
import { UnusableLogDirectory } from "../../log/directory/directory-owner.js";
import { openLogDirectory, type LogDirectory } from "../../log/directory/log-directory.js";
import { markUnsynced } from "../../log/directory/disk-error-marker-file.js";
import type { Reserve, SpaceLevel } from "../../log/directory/free-space-levels.js";
import { DiskFailureGuard } from "./disk-failure-guard.js";
import type { NodeCaches } from "../../log/directory/directory-services.js";

export interface SlotOptions {
  readonly caches?: NodeCaches;
  readonly nodeId: NodeId;
  readonly clusterId: string | null;
  readonly reserve?: () => Reserve;
  readonly journalBytes?: () => number;
  readonly journalGrownMaxBytes?: () => number;
  readonly wasTakenOver?: boolean;
  readonly cordoned?: () => readonly string[];
  /** If there is only one path, a failure of its disk halts the broker. */
  readonly paths: readonly string[];
}

/** One entry in `log.dirs` and the disk mounted there, either open or offline. A replacement disk gets a new slot. */
export class DirectorySlot {
  /** Null if the directory could not be opened. */
  directory: LogDirectory | null = null;
  /** The `World` to use for all I/O in this directory. */
  readonly world: World;
  /** The high watermarks read from the checkpoint at startup, by partition directory name. */
  highWatermarks: ReadonlyMap<string, number> = new Map();
  /** The number of logs that are being opened. */
  opening = 0;
  readonly #guard: DiskFailureGuard | null;

  /** @param onFailure called synchronously from the failed disk operation */
  constructor(
    world: World,
    readonly path: string,
    readonly options: SlotOptions,
    onFailure: (slot: DirectorySlot, cause: unknown) => void,
  ) {
    const failed = (cause: unknown) => {
      if (this.directory !== null) markUnsynced(world.disk, path); // the slot's own `Disk` now rejects all calls
      onFailure(this, cause);
    };
    this.#guard = options.paths.length === 1 ? null : new DiskFailureGuard(world, path, options.paths.length, failed);
    this.world = this.#guard?.world ?? world;
  }

  /** The reason that the directory is offline, or null if it is online. */
  get failure(): string | null {
    return this.#guard?.failure ?? null;
  }

  /** The directory, or null if it is offline. */
  get online(): LogDirectory | null {
    return this.failure === null ? this.directory : null;
  }

  /** @throws UnusableLogDirectory */
  async open(): Promise<void> {
    const directory = await openLogDirectory(this.world, { ...this.options, path: this.path });
    this.highWatermarks = await directory.readHighWatermarks();
    this.directory = directory;
  }

  /** Marks the directory as offline before it is opened. */
  markOffline(why: string): void {
    this.#guard?.fail(new UnusableLogDirectory(why));
  }

  /**
   * Whether the error is a failure of this disk or a consequence of one. If so, the directory is now offline and the
   * broker continues without it.
   */
  absorbs(error: unknown): boolean {
    return this.#guard?.absorbs(error) ?? false;
  }
}

export interface Candidate {
  /** The number of logs that are open or being opened in the directory. */
  readonly logs: number;
  readonly freeBytes: number;
  readonly level: SpaceLevel;
  readonly isCordoned: boolean;
}

/**
 * Chooses the log directory of a new replica.
 *
 * Logs are distributed in proportion to free disk space. Always choosing the emptiest directory would put all
 * partitions of a new topic there, because they start empty. A cordoned or full directory is chosen only as a last
 * resort.
 */
export function chooseDirectory<One extends Candidate>(candidates: readonly One[]): One | null {
  const rank = ({ level, isCordoned }: One) =>
    (level === "none" ? 4 : level === "reserve" ? 2 : 0) + Number(isCordoned);
  const load = ({ logs, freeBytes }: One) => (logs + 1) / Math.max(1, freeBytes);
  return candidates.toSorted((a, b) => rank(a) - rank(b) || load(a) - load(b))[0] ?? null;
}
