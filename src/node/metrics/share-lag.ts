/**
 * Share group lag, computed as in `kafka-share-groups.sh` (KIP-1226). Kafka has no such metric, so the names follow the
 * consumer group metrics. The share coordinator reports it, because partition leaders have no state for an empty group.
 */
import type { Uuid } from "../../platform/base/branded-id-types.js";
import { DELIVERY_STATE, type SharePartitionKey, type ShareState } from "../../broker/share/persister.js";
import { SampleTable, type Meter, type Scrape } from "../../platform/world/metrics-interface.js";
import { keyOf, type Bounds, type EndOffsetCache } from "./end-offset-cache.js";

export interface ObservedShareStates {
  readonly states: () => Iterable<SharePartitionKey & ShareState>;
  readonly topicName: (topicId: Uuid) => string | null;
  readonly ends: Pick<EndOffsetCache, "find">;
  /** If false, the share partitions that this broker coordinates are summed by topic. */
  readonly byPartition: () => boolean;
}

interface Row {
  readonly labels: readonly (string | number)[];
  readonly start: number;
  readonly lag: number;
}

export function observeShareLag(meter: Meter, observed: ObservedShareStates): void {
  const read = (scrape: Scrape) => readStates(observed, scrape);
  meter.observe(
    "kafka_sharegroup_lag",
    "Offsets up to the end of the partition that this share group has neither acknowledged nor discarded.",
    async (scrape) => (await scrape.share(read)).lag,
  );
  meter.observe(
    "kafka_sharegroup_start_offset",
    "Offset below which this share group has acknowledged or discarded every record.",
    async (scrape) => (await scrape.share(read)).start,
  );
}

async function readStates({ states, topicName, ends, byPartition }: ObservedShareStates, scrape: Scrape) {
  const each = byPartition();
  const wanted = new Map<string, Set<number>>();
  for (const { topicId, partition, startOffset } of states()) {
    const topic = topicName(topicId);
    if (topic !== null && startOffset >= 0) wanted.set(topic, (wanted.get(topic) ?? new Set<number>()).add(partition));
    await scrape.pause();
  }
  const found = await ends.find(wanted);
  const names = each ? ["group", "topic", "partition"] : ["group", "topic"];
  const tables = { start: new SampleTable(names), lag: new SampleTable(names) };
  const add = ({ labels, start, lag }: Row) => {
    tables.start.add(labels, start);
    // Omit the lag if a leader did not respond, because a partial sum would look like progress.
    if (!Number.isNaN(lag)) tables.lag.add(labels, lag);
  };
  const sums = new Map<string, Row>();
  for (const state of states()) {
    await scrape.pause();
    const { groupId, partition, startOffset: start } = state;
    const topic = topicName(state.topicId);
    if (topic === null || start < 0) continue;
    const bounds = found.get(keyOf(topic, partition));
    const lag = bounds === undefined ? NaN : lagOf(state, bounds);
    if (each) add({ labels: [groupId, topic, partition], start, lag });
    else {
      const key = `${topic} ${groupId}`;
      const before = sums.get(key) ?? { start: 0, lag: 0 };
      sums.set(key, { labels: [groupId, topic], start: before.start + start, lag: before.lag + lag });
    }
  }
  for (const row of sums.values()) {
    add(row);
    await scrape.pause();
  }
  return tables;
}

function lagOf({ startOffset, stateBatches }: ShareState, bounds: Bounds): number {
  const from = Math.max(startOffset, bounds.start);
  let lag = bounds.end - from;
  for (const { firstOffset, lastOffset, deliveryState } of stateBatches)
    if (deliveryState === DELIVERY_STATE.acknowledged || deliveryState === DELIVERY_STATE.archived)
      lag -= Math.max(0, lastOffset + 1 - Math.max(from, firstOffset));
  return Math.max(0, lag);
}
