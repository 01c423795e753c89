/**
 * Consumer groups, by the names of kafka_exporter. A group's coordinator reports them. Committed offsets are read first and the ends of their partitions after them, in the same
 * scrape, so that no lag is below the truth by more than what was written meanwhile.
 */
import type { GroupSummary } from "../../broker/groups/describe.js";
import { labelText, SampleList, type Meter, type Scrape } from "../../platform/world/meter.js";
import { type EndOffsets, keyOf } from "./end-offsets.js";

const METRICS = {
  members: { name: "kafka_consumergroup_members", help: "Members of this group." },
  current: { name: "kafka_consumergroup_current_offset", help: "Offset that this group has committed." },
  lag: {
    name: "kafka_consumergroup_lag",
    help: "Records that this group has not read yet: from its committed offset, or the start of the log, to the end of the partition.",
  },
  currentSum: {
    name: "kafka_consumergroup_current_offset_sum",
    help: "Committed offsets of this group, over all partitions of the topic.",
  },
  lagSum: { name: "kafka_consumergroup_lag_sum", help: "Lag of this group, over all partitions of the topic." },
  lost: {
    name: "kontiki_consumergroup_deleted_unread",
    help: "Offsets of this topic that were deleted before this group had committed them. Only where there are any.",
  },
} as const;
const NAMES = Object.keys(METRICS) as (keyof typeof METRICS)[]; // its own keys

type GroupSamples = { readonly [Name in keyof typeof METRICS]: SampleList };

interface Place {
  readonly group: string;
  readonly topic: string;
  readonly partition: number;
  readonly offset: number;
}

export interface ObservedGroups {
  readonly groups: () => Iterable<GroupSummary>;
  readonly ends: Pick<EndOffsets, "find">;
  /** False: only the sums by topic. */
  readonly byPartition: () => boolean;
}

export function observeGroups(meter: Meter, observed: ObservedGroups): void {
  const read = (scrape: Scrape) => readGroups(observed, scrape);
  for (const name of NAMES)
    meter.observe(METRICS[name].name, METRICS[name].help, async (scrape) => (await scrape.share(read))[name]);
}

async function readGroups({ groups, ends, byPartition }: ObservedGroups, scrape: Scrape): Promise<GroupSamples> {
  const each = byPartition();
  const [members, current, lag] = [new SampleList(), new SampleList(), new SampleList()];
  const places: Place[] = [];
  const wanted = new Map<string, Set<number>>();
  for (const { id, members: count, offsets } of groups()) {
    members.add(labelText({ consumergroup: id }), count);
    for (const { topic, partition, value } of offsets) {
      places.push({ group: id, topic, partition, offset: Number(value.offset) });
      const partitions = wanted.get(topic);
      if (partitions === undefined) wanted.set(topic, new Set([partition]));
      else partitions.add(partition);
      await scrape.pause();
    }
    await scrape.pause();
  }
  const found = await ends.find(wanted);

  const sums = new Map<string, { offset: number; lag: number; lost: number; whole: boolean }>();
  for (const { group, topic, partition, offset } of places) {
    const bounds = found.get(keyOf(topic, partition));
    const behind = bounds === undefined ? null : Math.max(0, bounds.end - Math.max(offset, bounds.start)); // committed beyond the end: the topic was deleted and created again
    if (each) {
      const labels = labelText({ consumergroup: group, topic, partition });
      current.add(labels, offset);
      if (behind !== null) lag.add(labels, behind);
    }
    const key = labelText({ consumergroup: group, topic });
    const sum = sums.get(key) ?? { offset: 0, lag: 0, lost: 0, whole: true };
    sums.set(key, {
      offset: sum.offset + offset,
      lag: sum.lag + (behind ?? 0),
      lost: sum.lost + Math.max(0, (bounds?.start ?? 0) - offset),
      whole: sum.whole && behind !== null,
    });
    await scrape.pause();
  }
  const [currentSum, lagSum, lost] = [new SampleList(), new SampleList(), new SampleList()];
  for (const [labels, sum] of sums) {
    if (sum.lost > 0) lost.add(labels, sum.lost);
    currentSum.add(labels, sum.offset);
    if (sum.whole) lagSum.add(labels, sum.lag); // a part of it would look like progress
  }
  return {
    members,
    current: each ? current : currentSum,
    lag: each ? lag : lagSum,
    currentSum,
    lagSum,
    lost,
  };
}
