/**
 * Lag of share groups, as `kafka-share-groups.sh` computes it (KIP-1226). Kafka has no metric for it, so the names follow those of consumer groups. The share coordinator
 * reports it: a leader knows nothing of a group without members.
 */
import type { Uuid } from "../../platform/base/ids.js";
import { DELIVERY_STATE, type SharePartitionKey, type ShareState } from "../../broker/share/persister.js";
import { labelText, type Meter, type Samples, type Scrape } from "../../platform/world/meter.js";
import { keyOf, type Bounds, type EndOffsets } from "./end-offsets.js";

export interface ObservedShareStates {
  readonly states: () => readonly (SharePartitionKey & ShareState)[];
  readonly topicName: (topicId: Uuid) => string | null;
  readonly ends: Pick<EndOffsets, "find">;
  /** False: sums by topic, of the partitions that are coordinated here. */
  readonly byPartition: () => boolean;
}

export function observeShareLag(meter: Meter, observed: ObservedShareStates): void {
  const read = (scrape: Scrape) => readStates(observed, scrape);
  meter.observe(
    "kafka_sharegroup_lag",
    "Offsets up to the end of the partition that this share group has neither acknowledged nor given up on.",
    async (scrape) => (await scrape.share(read)).lag,
  );
  meter.observe(
    "kafka_sharegroup_start_offset",
    "Offset below which this share group has acknowledged or given up on every record.",
    async (scrape) => (await scrape.share(read)).start,
  );
}

async function readStates({ states, topicName, ends, byPartition }: ObservedShareStates, scrape: Scrape) {
  const each = byPartition();
  const wanted = new Map<string, Set<number>>();
  const begun = states().flatMap((state) => {
    const topic = topicName(state.topicId);
    if (topic === null || state.startOffset < 0) return [];
    wanted.set(topic, (wanted.get(topic) ?? new Set<number>()).add(state.partition));
    return [{ state, topic }];
  });
  const found = await ends.find(wanted);
  const [start, lag] = [new Map<string, number>(), new Map<string, number>()];
  for (const { state, topic } of begun) {
    const { groupId: group, partition } = state;
    const labels = labelText(each ? { group, topic, partition } : { group, topic });
    const bounds = found.get(keyOf(topic, partition));
    start.set(labels, (start.get(labels) ?? 0) + state.startOffset);
    lag.set(labels, (lag.get(labels) ?? 0) + (bounds === undefined ? NaN : lagOf(state, bounds)));
    await scrape.pause();
  }
  return { start: known(start), lag: known(lag) };
}

function lagOf({ startOffset, stateBatches }: ShareState, bounds: Bounds): number {
  const from = Math.max(startOffset, bounds.start);
  let lag = bounds.end - from;
  for (const { firstOffset, lastOffset, deliveryState } of stateBatches)
    if (deliveryState === DELIVERY_STATE.acknowledged || deliveryState === DELIVERY_STATE.archived)
      lag -= Math.max(0, lastOffset + 1 - Math.max(from, firstOffset));
  return Math.max(0, lag);
}

/** A sum without the partition of a leader that has not answered would look like progress. */
function known(values: ReadonlyMap<string, number>): Samples {
  const rows = [...values].filter(([, value]) => !Number.isNaN(value));
  return { labels: rows.map(([labels]) => labels), values: rows.map(([, value]) => value) };
}
