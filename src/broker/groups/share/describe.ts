/** ShareGroupDescribe. */
import type { MetadataImage } from "../../../controller/metadata/image-interfaces.js";
import { named, type NamedPartitions } from "../consumer/describe.js";
import { FIRST_EPOCH } from "../server-assigned/epochs-and-topic-hash.js";
import { ASSIGNOR } from "./assignor.js";
import { NO_ASSIGNMENT, stateOf, type Profile, type ShareGroup } from "./group.js";

export interface ShareGroupDescription {
  readonly state: string;
  readonly epoch: number;
  readonly targetEpoch: number;
  readonly assignor: string;
  readonly members: readonly ShareMemberDescription[];
}

export interface ShareMemberDescription extends Profile {
  readonly memberId: string;
  readonly epoch: number;
  readonly assigned: readonly NamedPartitions[];
}

export function describeShareGroup(group: ShareGroup, image: Pick<MetadataImage, "topicById">): ShareGroupDescription {
  return {
    state: stateOf(group),
    epoch: Math.max(FIRST_EPOCH, group.epoch),
    targetEpoch: Math.max(FIRST_EPOCH, group.targetEpoch),
    assignor: ASSIGNOR,
    members: [...group.members].map(([memberId, profile]) => {
      const { epoch, assigned } = group.assignments.get(memberId) ?? NO_ASSIGNMENT;
      return { ...profile, memberId, epoch, assigned: named(assigned, image) };
    }),
  };
}
