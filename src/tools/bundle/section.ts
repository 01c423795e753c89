/** The parts of a support bundle, and what they ask a cluster with. Each is collected on its own, so that one that fails or hangs costs no other. */
import { thousands } from "../../platform/base/counted.js";
import { errorMessage } from "../../platform/base/realm.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";

export interface Content {
  readonly text: string;
  readonly data: unknown;
  /** What could not be found out, and why: a sentence each. */
  readonly missing?: readonly string[];
}

export interface Section extends Required<Content> {
  readonly name: string;
  readonly about: string;
}

export interface Asking {
  /** Runs with a connection of its own, to that broker or else to any. */
  readonly connected: <T>(run: (client: KafkaClient) => Promise<T>, at?: KafkaClient["address"]) => Promise<T>;
  /** Rejects once the bundle's time is over. */
  readonly inTime: <T>(work: Promise<T>) => Promise<T>;
  /** Of topics, groups and unhealthy partitions. */
  readonly rowsMax: number;
}

/** The first rows, and a line that says how many are left out. */
export function bounded<T>(all: readonly T[], most: number): { rows: readonly T[]; more: readonly string[] } {
  return { rows: all.slice(0, most), more: leftOut(all.length - most) };
}

export const leftOut = (count: number): readonly string[] =>
  count > 0 ? [`and ${thousands(count)} more: raise --limit to list them`] : [];

/** What `work` finds for each in time, and for the others why not. */
export async function eachInTime<T, R>(
  { inTime }: Pick<Asking, "inTime">,
  ones: readonly T[],
  nameOf: (one: T) => string,
  work: (one: T) => Promise<R>,
): Promise<{ readonly found: readonly R[]; readonly missing: readonly string[] }> {
  const outcomes = await Promise.allSettled(ones.map((one) => inTime(work(one))));
  return {
    found: outcomes.flatMap((one) => (one.status === "fulfilled" ? [one.value] : [])),
    missing: ones.flatMap((one, i) => {
      const outcome = outcomes[i];
      return outcome?.status === "rejected" ? [`${nameOf(one)}: ${reasonOf(outcome.reason)}`] : [];
    }),
  };
}

/** The message on one line. */
export const reasonOf = (error: unknown): string => errorMessage(error).replace(/\n\s*/g, "; ");
