/** Log compaction metrics: Kafka's log cleaner metrics under their JMX exporter names, and each log's backlog. */
import { dirtyRatio } from "../../broker/replication/compaction/choose-log.js";
import type { CompactionState, ReplicaCompaction } from "../../broker/replication/compaction/replica-compaction.js";
import type { Clock } from "../../platform/world/clock.js";
import { samples, type Meter, type Scrape } from "../../platform/world/metrics-interface.js";

export interface CompactionOptions {
  readonly clock: Pick<Clock, "nowMs">;
  /** The directories in `log.dirs`. */
  readonly directories: readonly string[];
  readonly directoryOf: (log: CompactionState) => string | null;
  /** If false, metrics are summed by topic. */
  readonly byPartition: () => boolean;
}

export function observeCompaction(meter: Meter, compaction: ReplicaCompaction, options: CompactionOptions): void {
  observeCleaner(meter, compaction);
  const standings = () => [...compaction.states()];
  const failed = (scrape: Scrape) => scrape.share(standings).filter((one) => one.failed !== null);
  const manager = (name: string, help: string, read: (scrape: Scrape) => number) =>
    meter.observe(`kafka_log_logcleanermanager_${name}`, help, (scrape) => samples([[{}, read(scrape)]]));
  const uncleanable = (name: string, help: string, of: (logs: readonly CompactionState[]) => number) =>
    meter.observe(`kafka_log_logcleanermanager_uncleanable_${name}`, help, (scrape) =>
      samples(
        options.directories.map((path) => [
          { logdirectory: path },
          of(failed(scrape).filter((one) => options.directoryOf(one) === path)),
        ]),
      ),
    );
  uncleanable("partitions_count", "Logs whose compaction has failed.", (logs) => logs.length);
  uncleanable("bytes", "Bytes of the logs whose compaction has failed.", (logs) =>
    logs.reduce((sum, { cleanBytes, dirtyBytes, heldBytes }) => sum + cleanBytes + dirtyBytes + heldBytes, 0),
  );
  manager("max_dirty_percent", "Uncompacted percentage of the dirtiest log.", (scrape) =>
    Math.round(100 * scrape.share(standings).reduce((max, one) => Math.max(max, dirtyRatio(one)), 0)),
  );
  manager("time_since_last_run_ms", "Milliseconds since the last compaction ended, or since the node started.", () =>
    Math.round(options.clock.nowMs() - compaction.lastEndedMs),
  );

  const logs = (scrape: Scrape): readonly Waiting[] =>
    options.byPartition() ? scrape.share(standings) : byTopic(scrape.share(standings));
  meter.observe("kontiki_compaction_dirty_bytes", "Bytes waiting to be compacted.", (scrape) =>
    samples(scrape.share(logs).map(({ topic, partition, dirtyBytes }) => [labelsOf(topic, partition), dirtyBytes])),
  );
  meter.observe(
    "kontiki_compaction_held_bytes",
    "Bytes not yet eligible for compaction, always including the active segment.",
    (scrape) =>
      samples(
        scrape.share(logs).map(({ topic, partition, heldBytes, heldBy }) => {
          const labels = labelsOf(topic, partition);
          return [partition === null ? labels : { ...labels, by: heldBy }, heldBytes];
        }),
      ),
  );
}

function observeCleaner(meter: Meter, compaction: ReplicaCompaction): void {
  const cleaner = (name: string, help: string, read: () => number) =>
    meter.observe(`kafka_log_logcleaner_${name}`, help, () => samples([[{}, Math.round(read())]]));
  cleaner("cleaner_recopy_percent", "Percentage of input bytes that the last compaction retained.", () => {
    const { bytesBefore, bytesAfter } = compaction.last ?? { bytesBefore: 0, bytesAfter: 0 };
    return bytesBefore === 0 ? 0 : (100 * bytesAfter) / bytesBefore;
  });
  cleaner(
    "max_buffer_utilization_percent",
    "Utilization of the deduplication buffer (log.cleaner.dedupe.buffer.size) in the last compaction.",
    () => 100 * (compaction.last?.keysFilled ?? 0),
  );
  cleaner(
    "max_clean_time_secs",
    "Duration of the last compaction in seconds.",
    () => (compaction.last?.tookMs ?? 0) / 1000,
  );
  cleaner(
    "max_compaction_delay_secs",
    "Time by which the most recently compacted log exceeded max.compaction.lag.ms.",
    () => (compaction.last?.overdueMs ?? 0) / 1000,
  );
  cleaner("deadthreadcount", "Always 0, because a crash of the log cleaner stops the node.", () => 0);
}

interface Waiting extends Pick<CompactionState, "topic" | "dirtyBytes" | "heldBytes" | "heldBy"> {
  /** Null for a topic's total. */
  readonly partition: number | null;
}

function labelsOf(topic: string, partition: number | null) {
  return partition === null ? { topic } : { topic, partition };
}

function byTopic(standings: readonly CompactionState[]): readonly Waiting[] {
  const sums = new Map<string, Waiting>();
  for (const { topic, dirtyBytes, heldBytes, heldBy } of standings) {
    const sum = sums.get(topic) ?? { dirtyBytes: 0, heldBytes: 0 };
    sums.set(topic, {
      topic,
      partition: null,
      dirtyBytes: sum.dirtyBytes + dirtyBytes,
      heldBytes: sum.heldBytes + heldBytes,
      heldBy,
    });
  }
  return [...sums.values()];
}
