/** ConsumerGroupDescribe (KIP-848, KIP-1099). */
import type { Uuid } from "../../../platform/base/branded-id-types.js";
import type { MetadataImage } from "../../../controller/metadata/image-interfaces.js";
import type { Client, MemberName } from "../member.js";
import { preferredAssignor } from "./compute-target-assignment.js";
import { NOTHING, stateOf, type ConsumerGroup } from "./group.js";
import type { Partitions } from "./partition-sets.js";
import { assignmentOf } from "./reconcile.js";

export interface ConsumerGroupDescription {
  readonly state: string;
  readonly epoch: number;
  readonly targetEpoch: number;
  readonly assignor: string;
  readonly members: readonly ConsumerMemberDescription[];
}

export interface ConsumerMemberDescription extends MemberName, Client {
  readonly rackId: string | null;
  readonly epoch: number;
  readonly topicNames: readonly string[];
  readonly pattern: string; // "" for none
  readonly assigned: readonly NamedPartitions[];
  readonly target: readonly NamedPartitions[];
  readonly protocol: "classic" | "consumer";
}

export interface NamedPartitions {
  readonly topicId: Uuid;
  readonly topicName: string;
  readonly partitions: readonly number[];
}

/** Adds the topic names, and omits deleted topics. */
export function named(partitions: Partitions, image: Pick<MetadataImage, "topicById">): readonly NamedPartitions[] {
  return [...partitions].flatMap(([topicId, some]) => {
    const topic = image.topicById(topicId);
    return topic === null ? [] : [{ topicId, topicName: topic.name, partitions: some }];
  });
}

export function describeConsumerGroup(
  group: ConsumerGroup,
  image: Pick<MetadataImage, "topicById">,
  assignors: readonly string[],
): ConsumerGroupDescription {
  return {
    state: stateOf(group),
    epoch: group.epoch,
    targetEpoch: group.targetEpoch,
    assignor: preferredAssignor(group, assignors),
    members: [...group.members.values()].map(({ id, profile, current }) => ({
      memberId: id,
      instanceId: profile.instanceId,
      clientId: profile.clientId,
      clientHost: profile.clientHost,
      rackId: profile.rackId,
      epoch: current.epoch,
      topicNames: [...profile.subscription.names],
      pattern: profile.subscription.pattern,
      assigned: named(assignmentOf(current), image),
      target: named(group.targets.get(id) ?? NOTHING, image),
      protocol: profile.classic === null ? "consumer" : "classic",
    })),
  };
}
