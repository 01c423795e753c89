/** The groups that are coordinated here with their offsets, and the offsets of share groups that are stored here. */
import { groupBy } from "../../../platform/base/group-by.js";
import { noSums, type Span } from "../../../platform/base/history.js";
import type { Progress } from "../../groups/progress.js";
import { openGivenUp } from "../../../protocol/wire/internal/given-up.js";
import { doneUpTo } from "../../share/state/progress.js";
import type { Walk } from "./walk.js";

const INT32_MAX = 0x7fffffff;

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
    described.push({
      name: id,
      type,
      state,
      members,
      topics,
      ...(hasProgress && progressOf(group.progress, span, walk.nowMs)),
    });
  }
  return [...described, ...shareOffsets(walk, name, span)];
}

function progressOf({ sinceMs, moved }: Progress, span: Span, nowMs: number) {
  const sums = noSums(1, span);
  moved?.sumInto(sums, span, nowMs);
  return { progressSinceMs: sinceMs, progress: sums[0] };
}

function shareOffsets(walk: Walk, only: string | null, span: Span) {
  const { shareState, world } = walk.services;
  const stored = shareState
    .inspect()
    .flatMap(({ loaded, loadedMs, states }) => (loaded ? states.map((state) => ({ state, loadedMs })) : []));
  walk.visit(stored.length);
  return [...groupBy(stored, ({ state }) => state.groupId)]
    .filter(([name]) => (only ?? name) === name && walk.context.could("describe", "group", name))
    .map(([name, some]) => {
      const offsets = new OffsetLists();
      let { sinceMs } = shareState.progress.of(name);
      let givenUp = 0;
      for (const { state, loadedMs } of some) {
        const topic = walk.image.topicById(state.topicId)?.name;
        if (topic !== undefined && state.startOffset >= 0) offsets.add(topic, state.partition, doneUpTo(state));
        if (topic !== undefined && state.givenUp && walk.shows(topic)) givenUp += openGivenUp(state.givenUp).count;
        sinceMs = Math.max(sinceMs, walk.nowMs - (world.clock.nowMs() - loadedMs));
      }
      const topics = offsets.shown(walk);
      const hasProgress = only !== null && topics.length === offsets.topics.size;
      const progress = { ...shareState.progress.of(name), sinceMs };
      const members = Math.min(givenUp, INT32_MAX); // see the declaration
      return { name, members, topics, ...(hasProgress && progressOf(progress, span, walk.nowMs)) };
    });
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
