/**
 * Types and helpers for collecting the sections of a support bundle. Each section is collected independently, so one
 * that fails or hangs does not affect the others.
 */
import { thousands } from "../../platform/base/plurals.js";
import { errorMessage } from "../../platform/base/cross-realm-type-checks.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";

export interface Content {
  readonly text: string;
  readonly data: unknown;
  /** One sentence per item that could not be collected, with the reason. */
  readonly missing?: readonly string[];
}

export interface Section extends Required<Content> {
  readonly name: string;
  readonly about: string;
}

export interface Asking {
  /** Calls `run` with a new connection to the broker at `at`, or by default to the bootstrap broker. */
  readonly connected: <T>(run: (client: KafkaClient) => Promise<T>, at?: KafkaClient["address"]) => Promise<T>;
  /** Rejects when the bundle's timeout expires. */
  readonly inTime: <T>(work: Promise<T>) => Promise<T>;
  /** The maximum number of rows in each list of topics, groups or unhealthy partitions. */
  readonly rowsMax: number;
}

/** Truncates a list, and returns a line that reports the number of omitted rows. */
export function bounded<T>(all: readonly T[], max: number): { rows: readonly T[]; more: readonly string[] } {
  return { rows: all.slice(0, max), more: leftOut(all.length - max) };
}

export const leftOut = (count: number): readonly string[] =>
  count > 0 ? [`and ${thousands(count)} more: raise --limit to list them`] : [];

/** Runs `work` for all items concurrently. Returns the results, and a reason for each item that failed or timed out. */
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

/** Formats an error message as a single line. */
export const reasonOf = (error: unknown): string => errorMessage(error).replace(/\n\s*/g, "; ");
