/**
 * Consumer group metrics with kafka_exporter's names, reported by each group's coordinator. A scrape reads the
 * committed offsets before the end offsets, so lag is understated by at most the records written since. Groups beyond
 * `DETAILED_OFFSETS_MAX` are read after the end offsets, because their offsets are not copied.
 */
import type { GroupSummary } from "../../broker/groups/describe.js";
import { groupBy } from "../../platform/base/group-by.js";
import { SampleTable, type Meter, type Scrape } from "../../platform/world/metrics-interface.js";
import { consumerLag } from "../../protocol/records/consumer-lag.js";
import { type EndOffsetCache, keyOf } from "./end-offset-cache.js";

const METRICS = {
  members: { name: "kafka_consumergroup_members", help: "Members of this group." },
  current: { name: "kafka_consumergroup_current_offset", help: "Offset that this group has committed." },
  lag: {
    name: "kafka_consumergroup_lag",
    help: "Consumer lag: records from the group's committed offset to the end of the partition. Counted from the log start offset if that is higher, or if an assigned partition has no committed offset.",
  },
  currentSum: {
    name: "kafka_consumergroup_current_offset_sum",
    help: "Committed offsets of this group, summed over the topic's partitions.",
  },
  lagSum: {
    name: "kafka_consumergroup_lag_sum",
    help: "Consumer lag of this group, summed over the topic's partitions.",
  },
  lost: {
    name: "kontiki_consumergroup_deleted_unread",
    help: "Offsets of this topic that were deleted before this group committed them. Omitted when zero.",
  },
  summed: {
    name: "kontiki_consumergroups_without_partition_series",
    help: "Groups reported only as per-topic totals, because this broker reports at most 100,000 per-partition offsets.",
  },
} as const;
const NAMES = Object.keys(METRICS) as (keyof typeof METRICS)[];

/** The maximum number of offsets with per-partition series, about 26 MB of text. Other groups get only topic sums. */
const DETAILED_OFFSETS_MAX = 100_000;

interface Offset {
  readonly topic: string;
  readonly partition: number;
  /** Null for an assigned partition without a committed offset. */
  readonly offset: number | null;
}

export interface ObservedGroups {
  readonly groups: () => Iterable<GroupSummary>;
  readonly ends: Pick<EndOffsetCache, "find">;
  /** If false, only per-topic sums are reported. */
  readonly byPartition: () => boolean;
}

export function observeGroups(meter: Meter, observed: ObservedGroups, detailedMax = DETAILED_OFFSETS_MAX): void {
  const read = (scrape: Scrape) => readGroups(observed, detailedMax, scrape);
  for (const name of NAMES)
    meter.observe(METRICS[name].name, METRICS[name].help, async (scrape) => (await scrape.share(read))[name]);
}

/** Finds the partitions that groups consume, and copies up to `detailedMax` offsets, starting with non-empty groups. */
async function collect(groups: ObservedGroups["groups"], detailedMax: number, scrape: Scrape) {
  const wanted = new Map<string, Set<number>>();
  const detailed = new Map<string, readonly Offset[]>();
  let left = detailedMax;
  for (const hasMembers of [true, false])
    for (const group of groups()) {
      const offsets = group.members > 0 === hasMembers ? offsetsOf(group) : [];
      for (const { topic, partition } of offsets) wanted.set(topic, (wanted.get(topic) ?? new Set()).add(partition));
      if (offsets.length > 0 && offsets.length <= left) {
        detailed.set(group.id, offsets);
        left -= offsets.length;
      }
      await scrape.pause();
    }
  return { wanted, detailed };
}

function offsetsOf({ offsets, uncommitted }: GroupSummary): readonly Offset[] {
  return [
    ...Array.from(offsets, ({ topic, partition, value }) => ({ topic, partition, offset: Number(value.offset) })),
    ...Array.from(uncommitted, (one) => ({ ...one, offset: null })),
  ];
}

async function readGroups({ groups, ends, byPartition }: ObservedGroups, detailedMax: number, scrape: Scrape) {
  const each = byPartition();
  const { wanted, detailed } = await collect(groups, detailedMax, scrape);
  const found = await ends.find(wanted);
  const table = (...labels: string[]) => new SampleTable(["consumergroup", ...labels]);
  const [members, current, lag] = [table(), table("topic", "partition"), table("topic", "partition")];
  const [currentSum, lagSum, lost] = [table("topic"), table("topic"), table("topic")];
  let summed = 0;
  for (const group of groups()) {
    const copied = detailed.get(group.id);
    detailed.delete(group.id);
    const offsets = copied ?? offsetsOf(group);
    members.add([group.id], group.members);
    if (each && copied === undefined && offsets.length > 0) summed++;
    for (const [topic, ofTopic] of groupBy(offsets, (one) => one.topic)) {
      const sum = { offset: 0, lag: 0, lost: 0 };
      for (const { partition, offset } of ofTopic) {
        const bounds = found.get(keyOf(topic, partition));
        const behind = bounds === undefined ? NaN : consumerLag(offset, bounds);
        sum.offset += offset ?? 0;
        sum.lag += behind;
        if (offset !== null && offset >= 0) sum.lost += Math.max(0, (bounds?.start ?? 0) - offset);
        if (!each || copied === undefined) continue;
        if (offset !== null) current.add([group.id, topic, partition], offset);
        if (bounds !== undefined) lag.add([group.id, topic, partition], behind);
      }
      if (ofTopic.some(({ offset }) => offset !== null)) currentSum.add([group.id, topic], sum.offset);
      if (!Number.isNaN(sum.lag)) lagSum.add([group.id, topic], sum.lag); // a partial sum would look like progress
      if (sum.lost > 0) lost.add([group.id, topic], sum.lost);
    }
    await scrape.pause();
  }
  return { members, current: each ? current : currentSum, lag: each ? lag : lagSum, currentSum, lagSum, lost, summed };
}
