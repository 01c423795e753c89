/** Describes the groups that this broker coordinates, their offsets, and the share group offsets that it stores. */
import { noSums, type Span } from "../../../platform/base/counter-history.js";
import type { Progress } from "../../groups/offset-history.js";
import { openGivenUp } from "../../../protocol/wire/internal/undeliverable-share-record-counts.js";
import { LongList } from "../../../protocol/wire/long-list.js";
import { DescribeActivityResponse } from "../../../protocol/wire/internal/describe-cluster-stats-api.js";
import { doneUpTo } from "../../share/state/share-progress.js";
import type { Input } from "../../../protocol/wire/message.js";
import type { ActivityScan } from "./activity-scan.js";

type DescribedGroup = NonNullable<Input<typeof DescribeActivityResponse>["groups"]>[number];

const INT32_MAX = 0x7fffffff;

/** @param name a group id, or null for all groups */
export async function describeGroups(walk: ActivityScan, name: string | null, span: Span) {
  const describe = () => encodeGroups(walk, name, span);
  return await (name === null ? walk.services.groups.listings.run(describe) : describe());
}

async function encodeGroups(walk: ActivityScan, name: string | null, span: Span) {
  const { coordination, groups } = walk.services;
  if (!coordination.leased) return []; // another broker may be the coordinator by now
  const described = new LongList<DescribedGroup>(DescribeActivityResponse, "groups", walk.context.version);
  const add = (group: DescribedGroup) =>
    described.push(
      group,
      group.topics?.reduce((sum, { offsets = [] }) => sum + offsets.length, 1),
    );
  for (const group of name === null ? groups.summaries() : [groups.summary(name)]) {
    if (walk.visit()) await walk.pause();
    if (group === null || !walk.context.could("describe", "group", group.id)) continue;
    const offsets = new OffsetLists();
    for (const { topic, partition, value } of group.offsets) {
      offsets.add(topic, partition, Number(value.offset));
      if (walk.visit()) await walk.pause();
    }
    for (const { topic, partition } of group.uncommitted) {
      offsets.add(topic, partition, -1);
      if (walk.visit()) await walk.pause();
    }
    const topics = offsets.shown(walk);
    const hasProgress = name !== null && topics.length === offsets.topics.size; // progress would reveal hidden topics
    const { id, kind: type, state, members } = group;
    add({ name: id, type, state, members, topics, ...(hasProgress && progressOf(group.progress, span, walk.nowMs)) });
  }
  for (const group of await shareOffsets(walk, name, span)) {
    add(group);
    if (walk.visit(0)) await walk.pause();
  }
  return described.finish();
}

function progressOf({ sinceMs, moved }: Progress, span: Span, nowMs: number) {
  const sums = noSums(1, span);
  moved?.sumInto(sums, span, nowMs);
  return { progressSinceMs: sinceMs, progress: sums[0] };
}

async function shareOffsets(walk: ActivityScan, only: string | null, span: Span) {
  const { shareState, world } = walk.services;
  const groups = new Map<string, { readonly offsets: OffsetLists; givenUp: number; loadedMs: number }>();
  for (const state of shareState.states()) {
    if (walk.visit()) await walk.pause();
    if (only !== null && state.groupId !== only) continue;
    const group = groups.get(state.groupId) ?? { offsets: new OffsetLists(), givenUp: 0, loadedMs: -Infinity };
    groups.set(state.groupId, group);
    group.loadedMs = Math.max(group.loadedMs, state.loadedMs);
    const topic = walk.image.topicById(state.topicId)?.name;
    if (topic === undefined) continue;
    if (state.startOffset >= 0) group.offsets.add(topic, state.partition, doneUpTo(state));
    if (state.givenUp && walk.shows(topic)) group.givenUp += openGivenUp(state.givenUp).count;
  }
  const described = [];
  for (const [name, { offsets, givenUp, loadedMs }] of groups) {
    if (walk.visit()) await walk.pause();
    if (!walk.context.could("describe", "group", name)) continue;
    const topics = offsets.shown(walk);
    const hasProgress = only !== null && topics.length === offsets.topics.size;
    const { sinceMs, moved } = shareState.progress.of(name);
    const progress = { moved, sinceMs: Math.max(sinceMs, walk.nowMs - (world.clock.nowMs() - loadedMs)) };
    const members = Math.min(givenUp, INT32_MAX); // the field is reused: see `DescribeActivityResponse`
    described.push({ name, members, topics, ...(hasProgress && progressOf(progress, span, walk.nowMs)) });
  }
  return described;
}

class OffsetLists {
  readonly topics = new Map<string, { name: string; partitions: number[]; offsets: number[] }>();

  add(name: string, partition: number, offset: number): void {
    let topic = this.topics.get(name);
    if (topic === undefined) this.topics.set(name, (topic = { name, partitions: [], offsets: [] }));
    topic.partitions.push(partition);
    topic.offsets.push(offset);
  }

  shown(walk: ActivityScan) {
    return [...this.topics.values()].filter(({ name }) => walk.shows(name));
  }
}
