/** Derives the rules of a topic's replicas from its settings. */
import { FIRST_PRODUCED_OFFSET } from "../../protocol/wire/internal/force-partition-recovery-api.js";
import { demandsSchema, type EffectiveTopicSettings } from "../../controller/metadata/topic-settings.js";
import type { CodecName } from "../../protocol/records/batch.js";
import type { LogSettings } from "../log/partition-log.js";

/** The topic's settings that replication needs, read again only when they change. */
export interface TopicRules {
  readonly log: LogSettings;
  readonly durable: boolean;
  readonly compacted: boolean;
  readonly keyNeedsSchema: boolean;
  readonly valueNeedsSchema: boolean;
  readonly logAppendTime: boolean;
  readonly timestampBeforeMaxMs: number;
  readonly timestampAfterMaxMs: number;
  readonly maxRecordBytes: number;
  readonly compression: "producer" | CodecName;
  /** Produced records get at least this offset, because lower ones may belong to records that a restore lacks. */
  readonly firstProducedOffset: number;
}

/**
 * In a topic that does not wait for fsync, an in-sync replica may still lose a tombstone to a power loss. The others
 * keep it until that replica has synced it or has left the ISR, or else the deleted key would return.
 */
const TOMBSTONES = { syncedMs: 10_000, keptMs: 60_000 } as const;

/** Converts a topic's effective settings into the rules for its replicas. */
export function topicRules(settings: EffectiveTopicSettings, producerExpirationMs: number): TopicRules {
  const cleanup = settings.list("cleanup.policy");
  const compression = settings.text("compression.type") ?? "producer";
  const isVolatile = cleanup.includes("compact") && !settings.flag("kontiki.acks.durable");
  return {
    log: {
      segmentBytes: settings.number(
        settings.text("internal.segment.bytes") === null ? "segment.bytes" : "internal.segment.bytes",
      ), // below 1 MiB only for tests, as in Kafka
      segmentMs: Math.min(
        settings.number("segment.ms"),
        // Only closed segments are compacted.
        cleanup.includes("compact") ? settings.number("max.compaction.lag.ms") : Infinity,
      ),
      segmentIndexBytes: settings.number("segment.index.bytes"),
      indexIntervalBytes: settings.number("index.interval.bytes"),
      retentionMs: settings.number("retention.ms"),
      retentionBytes: settings.number("retention.bytes"),
      fileDeleteDelayMs: settings.number("file.delete.delay.ms"),
      cleanupDelete: cleanup.includes("delete"),
      cleanupCompact: cleanup.includes("compact"),
      deleteRetentionMs: Math.max(settings.number("delete.retention.ms"), isVolatile ? TOMBSTONES.keptMs : 0),
      minCompactionLagMs: settings.number("min.compaction.lag.ms"),
      maxCompactionLagMs: settings.number("max.compaction.lag.ms"),
      minCleanableDirtyRatio: settings.number("min.cleanable.dirty.ratio"),
      flushMessages: settings.number("flush.messages"),
      flushMs: Math.min(settings.number("flush.ms"), isVolatile ? TOMBSTONES.syncedMs : Infinity),
      maxMessageBytes: settings.number("max.message.bytes"),
      producerExpirationMs,
    },
    durable: settings.flag("kontiki.acks.durable"),
    compacted: cleanup.includes("compact"),
    keyNeedsSchema: demandsSchema(settings, "key"),
    valueNeedsSchema: demandsSchema(settings, "value"),
    logAppendTime: settings.text("message.timestamp.type") === "LogAppendTime",
    timestampBeforeMaxMs: settings.number("message.timestamp.before.max.ms"),
    timestampAfterMaxMs: settings.number("message.timestamp.after.max.ms"),
    maxRecordBytes: settings.number("max.decompressed.message.bytes"),
    firstProducedOffset: settings.number(FIRST_PRODUCED_OFFSET),
    // Validated when it was set.
    compression:
      compression === "producer" ? "producer" : compression === "uncompressed" ? "none" : (compression as CodecName),
  };
}
