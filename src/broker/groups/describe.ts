/** Groups for DescribeGroups, ListGroups and metrics. */
import type { MetadataImage } from "../../controller/metadata/image-interfaces.js";
import { NO_BYTES } from "./classic/group.js";
import type { GroupEntry, GroupStore } from "./group-store.js";
import { summaryOf, type AnyGroup } from "./any-group-type-helpers.js";
import type { Client, MemberName } from "./member.js";
import { eachOffset, type TopicPartition } from "./offsets.js";
import type { Progress } from "./offset-history.js";
import { uncommittedPartitions } from "./partitions-without-committed-offsets.js";

export interface GroupDescription {
  readonly state: string;
  readonly protocolType: string;
  readonly protocolName: string;
  readonly members: readonly (MemberName &
    Client & { readonly metadata: Uint8Array; readonly assignment: Uint8Array })[];
}

/** Null for a group that does not exist, or is of another kind. */
export function describeGroup(store: GroupStore, groupId: string): GroupDescription | null {
  const group = store.find(groupId)?.group ?? null;
  if (group?.kind !== "classic") return null;
  const { state, current, stored } = group;
  const stable = state === "Stable" ? stored : null; // The protocol and assignments are valid only when Stable.
  return {
    state,
    protocolType: current.protocolType,
    protocolName: stable?.protocol ?? "",
    members: [...group.members.values()].map(({ id, instanceId, profile }) => ({
      memberId: id,
      instanceId,
      clientId: profile.clientId,
      clientHost: profile.clientHost,
      metadata: stable?.members.get(id)?.subscription ?? NO_BYTES,
      assignment: stable?.members.get(id)?.assignment ?? NO_BYTES,
    })),
  };
}

/** A group's state for metrics and the console. It may reflect uncommitted records. */
export interface GroupSummary {
  readonly id: string;
  readonly kind: AnyGroup["kind"];
  readonly state: string;
  readonly members: number;
  readonly offsets: ReturnType<typeof eachOffset>;
  /** Assigned partitions that have no committed offset. */
  readonly uncommitted: Iterable<TopicPartition>;
  readonly progress: Progress;
}

/** Groups may be created and deleted while this is iterated. */
export function* summariesOf(store: GroupStore, image: MetadataImage): Generator<GroupSummary> {
  for (const entry of store.groups.values()) yield summarize(store, entry, image);
}

export function summarize(store: GroupStore, entry: GroupEntry, image: MetadataImage): GroupSummary {
  const { group, book, progress } = entry;
  return {
    id: group.id,
    kind: group.kind,
    state: summaryOf(group).state,
    members: group.members.size,
    offsets: eachOffset(book),
    uncommitted: uncommittedPartitions(entry, image),
    progress: progress ?? { sinceMs: store.loadedMs, moved: null },
  };
}

export interface GroupFilter {
  readonly states: readonly string[];
  readonly types: readonly string[];
}

export interface ListedGroup {
  readonly groupId: string;
  readonly state: string;
  readonly type: string;
  readonly protocolType: string;
}

/** Filters ignore case; an empty one matches everything. */
export async function listGroups(store: GroupStore, filter: GroupFilter): Promise<readonly ListedGroup[]> {
  const states = new Set(filter.states.map((state) => state.toLowerCase()));
  const types = new Set(filter.types.map((type) => type.toLowerCase()));
  const listed: ListedGroup[] = [];
  const seen = new Set<string>(); // a group that is deleted and recreated between two slices is visited twice
  await store.world.slices.forEach("ListGroups", store.groups.values(), ({ group }) => {
    const { state, protocolType } = summaryOf(group);
    if ((states.size > 0 && !states.has(state.toLowerCase())) || (types.size > 0 && !types.has(group.kind))) return;
    if (!seen.has(group.id)) listed.push({ groupId: group.id, type: group.kind, state, protocolType });
    seen.add(group.id);
  });
  return listed;
}
