/** Recognizes and describes a partition whose election waits to compare a crashed replica's log with another's. */
import { named } from "../../platform/format/lists.js";

export interface ComparisonWait {
  /** The eligible replicas that are running, but have crashed and may lack the newest records. */
  readonly crashed: readonly number[];
  readonly awaited: readonly number[];
}

export const COMPARISON_LIMIT =
  "the wait ends after 10 s, but if recovery discarded the end of a log, it lasts until all replicas run, for up to 5 minutes";

/**
 * Clients cannot see which replicas are unchecked, but the controller would have elected any other eligible replica
 * that can lead. Nor can they see which replicas were eligible until they reported a loss, so if no eligible replica is
 * down, any other may be the awaited one.
 * @param eligible the ISR and ELR of a partition without a leader
 * @param stateOf "down" is a broker that may return
 */
export function comparisonWait(
  eligible: readonly number[],
  replicas: readonly number[],
  stateOf: (broker: number) => "up" | "down" | "unusable",
): ComparisonWait | null {
  const having = (state: "up" | "down", ids = eligible) =>
    ids.filter((id) => stateOf(id) === state).sort((a, b) => a - b);
  const [crashed, down] = [having("up"), having("down")];
  const awaited = down.length > 0 ? down : having("down", replicas);
  return crashed.length > 0 && awaited.length > 0 ? { crashed, awaited } : null;
}

export function comparisonText({ crashed, awaited }: ComparisonWait): string {
  return `${named("broker", crashed)} crashed, and the election waits to compare logs with broker ${awaited.join(" or ")}`;
}
