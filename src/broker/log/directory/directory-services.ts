/** The options of a log directory, and the services that its logs share: checkpoints, files, buffers and syncs. */
import type { World } from "../../../platform/world/world.js";
import type { BufferPool } from "../../../platform/base/buffer-pool.js";
import type { NodeId } from "../../../platform/base/branded-id-types.js";
import type { Disk } from "../../../platform/world/disk.js";
import type { MemoryPool } from "../../../platform/world/memory-backpressure-pool.js";
import type { FilePool } from "../files/file-pool.js";
import type { QuarantineExpiry } from "./quarantine-expiry.js";
import type { Journal } from "../journal/journal.js";
import type { Pacer } from "../pace/background-io-pacer.js";
import type { DiskSpaceReclaimer } from "../pace/disk-space-reclaimer.js";
import type { Searches } from "../read/sync-or-async-search.js";
import type { IndexFiles } from "../read/index-files.js";
import type { Checkpoints } from "./checkpoints.js";
import type { DiskSpaceMonitor } from "./disk-space-monitor.js";
import type { SyncScheduler } from "../append/sync-scheduler.js";
import type { Reserve } from "./free-space-levels.js";
import { IndexPageCache } from "../read/index-page-cache.js";
import { CacheTraffic } from "../read/page-cache-residency-estimate.js";

/** Creates the caches that all log directories of a node share. */
export function nodeCaches({ memoryBudget }: World) {
  return {
    indexPages: new IndexPageCache(memoryBudget.shares["index-cache"]),
    cacheTraffic: new CacheTraffic(memoryBudget),
  };
}

export type NodeCaches = ReturnType<typeof nodeCaches>;

export interface LogDirectoryOptions {
  readonly path: string;
  readonly nodeId: NodeId;
  /** Null until this node knows its cluster: see adoptCluster. */
  readonly clusterId: string | null;
  readonly caches?: NodeCaches; // default: private caches
  readonly openFilesMax?: number; // the limit on open .log files
  readonly checkpointMs?: number; // log.flush.offset.checkpoint.interval.ms
  /** Called at each disk space measurement. */
  readonly reserve?: () => Reserve; // kontiki.disk.reserve.percent
  readonly journalBytes?: () => number; // kontiki.log.journal.bytes; default: 0
  readonly journalGrownMaxBytes?: () => number; // default: the journal does not grow
  readonly wasTakenOver?: boolean;
}

export interface DirectoryServices {
  readonly world: World;
  readonly disk: Disk;
  readonly files: FilePool;
  readonly buffers: BufferPool;
  /** Bounds the cold records that are being read for clients. A hung disk must not delay the reads of other disks. */
  readonly coldReads: MemoryPool;
  readonly indexes: IndexFiles;
  readonly cacheTraffic: CacheTraffic;
  readonly searches: Searches;
  readonly syncs: SyncScheduler;
  readonly pacer: Pacer;
  readonly reclaimer: DiskSpaceReclaimer;
  readonly journal: Journal;
  readonly quarantined: QuarantineExpiry;
  readonly checkpoints: Checkpoints;
  readonly diskSpace: DiskSpaceMonitor;
  /** Whether any directory of this node came from Kafka. Its logs may have moved to this one. */
  readonly wasTakenOver: boolean;
  /**
   * Runs a synced write of a small file with limited concurrency. Each write holds a file descriptor, and a shutdown
   * starts one for every log.
   */
  inTurn(write: () => Promise<void>): Promise<void>;
  /** Removes files after a delay, or when the directory closes. */
  removeLater(remove: () => Promise<void>, delayMs: number): void;
  /** False once the node is shutting down, when operations must no longer wait for disk space. */
  mayWait(): boolean;
  /** Handles a failed fdatasync: writes a marker file, then takes the directory offline or halts the node. */
  syncFailed(path: string, cause: unknown): void;
}
