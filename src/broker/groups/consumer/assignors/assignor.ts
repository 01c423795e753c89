/** A server-side assignor: a pure function that computes the target of each member. */
import type { Uuid } from "../../../../platform/base/ids.js";
import type { Partitions } from "../partitions.js";

export interface AssignorInput {
  /** Members with the same subscribed topics form a class: any of them may get any partition of these. The order of classes and members is fixed. */
  readonly classes: readonly MemberClass[];
  readonly topics: ReadonlyMap<Uuid, number>; // number of partitions
}

export interface MemberClass {
  readonly topics: readonly Uuid[];
  readonly members: readonly AssignedMember[];
}

export interface AssignedMember {
  readonly id: string;
  /** Its last target, to move as few partitions as possible. */
  readonly before: Partitions;
}

export type Assignor = (input: AssignorInput) => ReadonlyMap<string, Partitions>;
