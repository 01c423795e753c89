/** Opens a broker's logs: all existing logs at startup, and individual logs later as they are assigned. */
import type { Uuid } from "../../platform/base/branded-id-types.js";
import { isCrowded, isFull } from "../../platform/world/disk.js";
import type { World } from "../../platform/world/world.js";
import { DirectoryTaken, type LogSettings, type PartitionLog } from "../log/partition-log.js";
import type { LogDirectory } from "../log/directory/log-directory.js";
import type { LogDirectories } from "./log-directories.js";

const PARALLEL = 16;
const RETRY_MS = 1_000;
const FULL_RETRY_MS = 250;

/** Opens a log directory's logs a few at a time. Partition directories without a topic id are only reported. */
export async function openLogs(
  directory: LogDirectory,
  settings: LogSettings,
  isDurable: (topicId: Uuid, partition: number) => boolean,
  onOpen: (log: PartitionLog) => void,
  onWithoutId: (topic: string, partition: number) => Promise<void> | void,
  omitted?: ReadonlySet<string>,
): Promise<void> {
  const found = await directory.found(omitted);
  for (let i = 0; i < found.length; i += PARALLEL) {
    await Promise.all(
      found.slice(i, i + PARALLEL).map(async ({ topic, partition, topicId }) => {
        if (topicId === null) return onWithoutId(topic, partition);
        const which = { topic, partition, topicId, settings, durable: isDurable(topicId, partition), defersTorn: true };
        onOpen(await directory.retryWhileFull(() => directory.openLog({ ...which, wasFound: true })));
      }),
    );
  }
}

/** Loads segment timestamps one segment at a time, to leave disk bandwidth for clients. */
export async function preloadTimestamps(
  directories: Pick<LogDirectories, "attend">,
  logs: readonly PartitionLog[],
  isWanted: () => boolean,
): Promise<void> {
  for (const log of logs.filter(({ segments }) => segments.length > 1))
    await directories.attend(log, log.timestamps.preload(isWanted));
}

/**
 * Opens a log, retrying while there are too many open files, the disk is full, or another log uses the partition
 * directory. The node serves its other logs meanwhile. Returns null if the log is no longer needed.
 */
export async function openWithRetries(
  world: World,
  directory: LogDirectory,
  which: Parameters<LogDirectory["openLog"]>[0],
  isWanted: () => boolean,
  onFull: () => void = () => undefined,
): Promise<PartitionLog | null> {
  for (let logged = false; !logged || isWanted(); logged = true) {
    try {
      return await directory.openLog(which);
    } catch (error) {
      if (isFull(error)) {
        onFull();
        await world.clock.sleep(FULL_RETRY_MS);
        continue;
      }
      if (!isCrowded(error) && !(error instanceof DirectoryTaken)) throw error;
      if (!logged)
        world.logger.error(
          { topic: which.topic, partition: which.partition, detail: error.message },
          isCrowded(error)
            ? "cannot open log, retrying: too many open files"
            : "cannot open log, retrying: directory is in use",
        );
      await world.clock.sleep(RETRY_MS);
    }
  }
  return null;
}
