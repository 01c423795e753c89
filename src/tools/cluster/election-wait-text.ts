/** Describes the controller's reason for not electing a leader, for `kontiki status` and `kontiki explain`. */
import type { ElectionWait } from "../../platform/base/election-wait.js";
import { named } from "../../platform/format/lists.js";

type Comparison = ElectionWait & { readonly why: "crashed" | "discarded" };

export const isComparing = (wait: ElectionWait | null): wait is Comparison =>
  wait?.why === "crashed" || wait?.why === "discarded";

/** @param withheld the awaited brokers that run, but whose replica is offline */
export function comparisonText({ why, awaited, unchecked }: ElectionWait, withheld: readonly number[]): string {
  const lacking = why === "discarded" ? "records that recovery discarded" : "records";
  const doubt = unchecked.length === 0 ? "" : `${named("broker", unchecked)} may lack ${lacking}, and `;
  const others = why === "discarded" ? named("broker", awaited) : `broker ${awaited.join(" or ")}`;
  const obstacle = withheld.length === 0 ? "" : `, but the copy on ${named("broker", withheld)} has no topic id`;
  return `${doubt}the election waits to compare logs with ${others}${obstacle}`;
}

export const reportsText = (awaited: readonly number[]): string =>
  `waiting for the log end ${awaited.length === 1 ? "offset" : "offsets"} of ${named("broker", awaited)}`;

export const unregisteredText = (ids: readonly number[]): string =>
  `${named("broker", ids)} had all acknowledged records, and ${ids.length === 1 ? "is" : "are"} unregistered`;
