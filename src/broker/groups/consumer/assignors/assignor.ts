/**
 * Common types of the server-side assignors. An assignor is a pure function that computes each member's target
 * assignment.
 */
import type { Uuid } from "../../../../platform/base/branded-id-types.js";
import type { Partitions } from "../partition-sets.js";

export interface AssignorInput {
  /**
   * Members with the same subscribed topics form a class, and are interchangeable for assignment. The order of classes
   * and members is deterministic.
   */
  readonly classes: readonly MemberClass[];
  readonly topics: ReadonlyMap<Uuid, number>; // number of partitions
}

export interface MemberClass {
  readonly topics: readonly Uuid[];
  readonly members: readonly AssignedMember[];
}

export interface AssignedMember {
  readonly id: string;
  /** The member's previous target assignment, which is used to minimize partition movement. */
  readonly before: Partitions;
}

export type Assignor = (input: AssignorInput) => ReadonlyMap<string, Partitions>;

export const UNASSIGNED = -1;

/**
 * An assignor's working state. Topics, partitions and member classes are array indexes, so that tens of thousands of
 * partitions can be assigned within milliseconds.
 */
export class AssignorState {
  readonly topicIds: readonly Uuid[];
  readonly #numbers: ReadonlyMap<Uuid, number>;
  /** The partitions of topic t have the indexes from first[t] (inclusive) to first[t + 1] (exclusive). */
  readonly first: Int32Array;
  readonly topicOf: Int32Array; // The topic index of each partition.
  /** The class that a partition is assigned to. */
  readonly classOf: Int32Array;
  /** The topics of each class. */
  readonly wants: readonly Int32Array[];
  /** The classes that subscribe to each topic. */
  readonly wantedBy: readonly (readonly number[])[];

  constructor({ classes, topics }: AssignorInput) {
    this.topicIds = [...topics.keys()];
    this.#numbers = new Map(this.topicIds.map((id, i) => [id, i]));
    this.first = new Int32Array(topics.size + 1);
    [...topics.values()].forEach((count, i) => (this.first[i + 1] = (this.first[i] as number) + count));
    const count = this.first[topics.size] as number;
    this.topicOf = new Int32Array(count);
    this.topicIds.forEach((_, i) => this.topicOf.fill(i, this.first[i], this.first[i + 1]));
    this.classOf = new Int32Array(count).fill(UNASSIGNED);
    this.wants = classes.map((memberClass) =>
      Int32Array.from(memberClass.topics, (id) => this.#numbers.get(id) ?? UNASSIGNED),
    );
    const wantedBy = this.topicIds.map((): number[] => []);
    this.wants.forEach((wanted, i) => wanted.forEach((topic) => wantedBy[topic]?.push(i)));
    this.wantedBy = wantedBy;
  }

  /** Returns a partition's index, or UNASSIGNED if the partition does not exist. */
  numberOf(topicId: Uuid, partition: number): number {
    const topic = this.#numbers.get(topicId);
    if (topic === undefined) return UNASSIGNED;
    const number = (this.first[topic] as number) + partition;
    return partition >= 0 && number < (this.first[topic + 1] as number) ? number : UNASSIGNED;
  }
}
