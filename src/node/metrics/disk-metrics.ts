/**
 * Log directory metrics: disk space, health, and data deleted to free space. As in Kafka, the label `logdirectory`
 * identifies the directory.
 */
import type { DiskSpaceState } from "../../broker/log/directory/free-space-levels.js";
import type { ReplicaManager } from "../../broker/replication/replica-manager.js";
import { samples, type Scrape } from "../../platform/world/metrics-interface.js";
import { within } from "../../platform/world/promise-timeout.js";
import type { World } from "../../platform/world/world.js";

/** The timeout for measuring a disk. A hung disk is omitted instead of blocking the scrape. */
const DISK_MS = 500;

interface Measured {
  readonly path: string;
  readonly space: DiskSpaceState;
}

export function observeDisks({ clock, meter }: World, replicas: ReplicaManager): void {
  const { directories } = replicas;
  const measuring = new Map<DiskSpaceState, Promise<boolean>>(); // at most one measurement is pending per disk
  const measure = async (directory: Measured): Promise<readonly Measured[]> => {
    const { space } = directory;
    const asked =
      measuring.get(space) ??
      space
        .measure()
        .then(
          () => true,
          () => false,
        )
        .finally(() => measuring.delete(space));
    measuring.set(space, asked);
    return (await within(clock, DISK_MS, asked, false)) ? [directory] : [];
  };
  const measured = async () => (await Promise.all(directories.online.map(measure))).flat();
  const logBytes = () => {
    const bytes = new Map<DiskSpaceState, number>();
    for (const { log } of replicas.held) bytes.set(log.space, (bytes.get(log.space) ?? 0) + log.bytes);
    return bytes;
  };
  const each = (name: string, help: string, of: (space: DiskSpaceState, scrape: Scrape) => number) =>
    meter.observe(`kontiki_log_dir_${name}`, help, async (scrape) =>
      samples((await scrape.share(measured)).map(({ path, space }) => [{ logdirectory: path }, of(space, scrape)])),
    );
  each("size_bytes", "Capacity of the disk that holds the log directory.", (space) => space.totalBytes);
  each("free_bytes", "Free disk space of the log directory, in bytes.", (space) => space.freeBytes);
  each(
    "reserve_bytes",
    "Disk reserve: the free bytes that writes to non-internal topics cannot use.",
    (space) => space.reserveBytes,
  );
  each(
    "log_bytes",
    "Size of the logs in the log directory, in bytes.",
    (space, scrape) => scrape.share(logBytes).get(space) ?? 0,
  );
  each(
    "full",
    "1 while the log directory's free disk space is below the reserve and writes to non-internal topics are rejected.",
    ({ level }) => (level === "reserve" || level === "none" ? 1 : 0),
  );

  meter.observe(
    "kontiki_disk_free_bytes",
    "Free disk space for logs in bytes, summed over all log directories.",
    async (scrape) => {
      const all = await scrape.share(measured);
      return all.length === 0 ? null : samples([[{}, sum(all.map(({ space }) => space.freeBytes))]]);
    },
  );
  meter.observe("kontiki_disk_log_bytes", "Size of all logs on this node, in bytes.", (scrape) =>
    samples([[{}, sum([...scrape.share(logBytes).values()])]]),
  );

  const offline = () =>
    directories.slots.map(({ path, online }) => [{ logdirectory: path }, online === null ? 1 : 0] as const);
  meter.observe(
    "kafka_log_logmanager_logdirectoryoffline",
    "1 if the log directory is offline because its disk has failed.",
    () => samples(offline()),
  );
  meter.observe(
    "kafka_log_logmanager_offlinelogdirectorycount",
    "Log directories that are offline because their disk has failed.",
    () => samples([[{}, sum(offline().map(([, count]) => count))]]),
  );

  const { diskSpeeds } = replicas;
  meter.observe(
    "kontiki_log_dir_slow",
    "1 while the log directory's fsyncs are persistently much slower than those of other brokers.",
    () => samples(directories.online.map((one) => [{ logdirectory: one.path }, diskSpeeds.slow(one) === null ? 0 : 1])),
  );
  meter.observe(
    "kontiki_log_dir_sync_seconds",
    "Typical fsync time of the log directory in the latest window of 5 s. It is 0 while the directory is idle.",
    () => samples(directories.online.map((one) => [{ logdirectory: one.path }, (diskSpeeds.syncMs(one) ?? 0) / 1000])),
  );

  meter.observe(
    "kontiki_log_dir_journal_syncs_total",
    "Fsyncs of the log directory's journal (write-ahead log). Each fsync covers multiple partitions.",
    () => samples(directories.online.map(({ path, services }) => [{ logdirectory: path }, services.journal.frames])),
  );

  meter.observe(
    "kontiki_log_dir_background_pause_seconds_total",
    "Time for which deletion, compaction, moves and catch-up have paused to keep fsyncs fast.",
    () =>
      samples(
        directories.online.flatMap(({ path, services }) =>
          Object.entries(services.pacer.pausedMs).map(
            ([work, ms]) => [{ logdirectory: path, work }, ms / 1000] as const,
          ),
        ),
      ),
  );

  for (const of of ["segments", "bytes"] as const)
    meter.observe(
      `kontiki_deleted_under_pressure_${of}_total`,
      `Number of ${of} that were deleted early because free disk space was close to the reserve.`,
      () => samples(Array.from(replicas.pressure.deleted, ([path, counts]) => [{ logdirectory: path }, counts[of]])),
    );
}

function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0);
}
