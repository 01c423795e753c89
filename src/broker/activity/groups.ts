/** The groups that are coordinated here with their offsets, and the offsets of share groups that are stored here. */
import { groupBy } from "../../base/group-by.js";
import { noSums, type Span } from "../../base/history.js";
import type { GroupSummary } from "../../groups/describe.js";
import { DELIVERY_STATE, type ShareState } from "../../share/persister.js";
import type { Walk } from "./walk.js";

/** @param name null: all */
export async function describeGroups(walk: Walk, name: string | null, span: Span) {
  const { coordination, groups } = walk.services;
  if (!coordination.leased) return []; // another broker may coordinate them by now
  const described = [];
  for (const group of name === null ? groups.summaries() : [groups.summary(name)]) {
    if (walk.visit()) await walk.pause();
    if (group === null || !walk.context.could("describe", "group", group.id)) continue;
    const offsets = new OffsetLists();
    for (const { topic, partition, value } of group.offsets) {
      offsets.add(topic, partition, Number(value.offset));
      if (walk.visit()) await walk.pause();
    }
    const topics = offsets.shown(walk);
    const hasProgress = name !== null && topics.length === offsets.topics.size; // it would tell of hidden topics
    const { id, kind: type, state, members } = group;
    described.push({ name: id, type, state, members, topics, ...(hasProgress && progressOf(group, span, walk.nowMs)) });
  }
  return name === null ? [...described, ...shareOffsets(walk)] : described;
}

function progressOf({ progress }: GroupSummary, span: Span, nowMs: number) {
  const sums = noSums(1, span);
  progress.moved?.sumInto(sums, span, nowMs);
  return { progressSinceMs: progress.sinceMs, progress: sums[0] };
}

function shareOffsets(walk: Walk) {
  const states = walk.services.shareState.inspect().flatMap(({ loaded, states }) => (loaded ? states : []));
  walk.visit(states.length);
  return [...groupBy(states, ({ groupId }) => groupId)]
    .filter(([name]) => walk.context.could("describe", "group", name))
    .map(([name, some]) => {
      const offsets = new OffsetLists();
      for (const state of some) {
        const topic = walk.image.topicById(state.topicId)?.name;
        if (topic !== undefined && state.startOffset >= 0) offsets.add(topic, state.partition, doneUpTo(state));
      }
      return { name, topics: offsets.shown(walk) };
    });
}

/** Where the group would be if all that it has done had no gaps. */
function doneUpTo({ startOffset, stateBatches }: ShareState): number {
  const { acknowledged, archived } = DELIVERY_STATE;
  return stateBatches
    .filter(({ deliveryState }) => deliveryState === acknowledged || deliveryState === archived)
    .reduce((sum, { firstOffset, lastOffset }) => sum + lastOffset + 1 - firstOffset, startOffset);
}

class OffsetLists {
  readonly topics = new Map<string, { name: string; partitions: number[]; offsets: number[] }>();

  add(name: string, partition: number, offset: number): void {
    let topic = this.topics.get(name);
    if (topic === undefined) this.topics.set(name, (topic = { name, partitions: [], offsets: [] }));
    topic.partitions.push(partition);
    topic.offsets.push(offset);
  }

  shown(walk: Walk) {
    return [...this.topics.values()].filter(({ name }) => walk.shows(name));
  }
}
