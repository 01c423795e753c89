import { expect, test } from "vitest";
import { observeCompaction } from "../../../src/node/metrics/compaction-metrics.js";
import type {
  CompactionState,
  ReplicaCompaction,
} from "../../../src/broker/replication/compaction/replica-compaction.js";
import { scrapeOf } from "./prometheus.js";

const standing = (partition: number, some: Partial<CompactionState>): CompactionState => ({
  ...{
    topic: "t",
    partition,
    cleanBytes: 0,
    dirtyBytes: 0,
    heldBytes: 0,
    heldBy: "active",
    forgets: false,
    overdueMs: 0,
    failed: null,
  },
  ...some,
});

const scrape = (compaction: Partial<ReplicaCompaction>, each = true) =>
  scrapeOf((meter) =>
    observeCompaction(meter, compaction as ReplicaCompaction, {
      clock: { nowMs: () => 5_000 },
      directories: ["/data"],
      directoryOf: () => "/data",
      byPartition: () => each,
    }),
  );

test("compaction is reported under Kafka's log cleaner metric names, and its backlog by partition", async () => {
  const logs = [
    standing(0, { cleanBytes: 25, dirtyBytes: 75, heldBytes: 5, heldBy: "open transaction" }),
    standing(1, { cleanBytes: 10, heldBytes: 3, failed: "a batch is damaged" }),
  ];
  const last = { bytesBefore: 200, bytesAfter: 50, keysFilled: 0.256, tookMs: 3_400, overdueMs: 0 };
  const samples = await scrape({ last: last as ReplicaCompaction["last"], lastEndedMs: 1_000, states: () => logs });
  const values = Object.fromEntries(samples.map(({ name, value }) => [name, value]));
  expect(values).toMatchObject({
    kafka_log_logcleaner_cleaner_recopy_percent: 25,
    kafka_log_logcleaner_max_buffer_utilization_percent: 26,
    kafka_log_logcleaner_max_clean_time_secs: 3,
    kafka_log_logcleaner_deadthreadcount: 0,
    kafka_log_logcleanermanager_max_dirty_percent: 75,
    kafka_log_logcleanermanager_time_since_last_run_ms: 4_000,
    kafka_log_logcleanermanager_uncleanable_partitions_count: 1,
    kafka_log_logcleanermanager_uncleanable_bytes: 13,
  });
  const held = samples.filter(({ name }) => name === "kontiki_compaction_held_bytes");
  expect(held.map(({ labels, value }) => [labels["partition"], labels["by"], value])).toEqual([
    ["0", "open transaction", 5],
    ["1", "active", 3],
  ]);
  const sums = await scrape({ last: null, lastEndedMs: 0, states: () => logs }, false);
  expect(sums.filter(({ name }) => name.startsWith("kontiki_")).map(({ labels, value }) => [labels, value])).toEqual([
    [{ topic: "t" }, 75],
    [{ topic: "t" }, 8],
  ]);
});
