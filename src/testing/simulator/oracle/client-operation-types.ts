/** Types that all history entries share: partitions, and client operations with their outcomes. */
import type { Uuid } from "../../../platform/base/branded-id-types.js";

/** One partition of a topic, identified by the topic's id. */
export interface Partition {
  readonly number: number;
  readonly topic: string;
  readonly topicId: Uuid;
  readonly index: number;
  readonly text: string;
}

export type Completion = "ok" | "fail" | "info";

/** The outcome of an operation. */
export interface Operation {
  outcome: "open" | Completion;
  endedMs: number;
  why: string;
}
