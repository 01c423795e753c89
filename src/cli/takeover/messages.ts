/** Messages shared by `kontiki takeover` and the takeover at node startup. */
import { UsageError } from "../../client/cluster/errors.js";
import { commaList } from "../../platform/format/lists.js";
import { ACCEPTED, isLossName } from "../../tools/takeover/data-loss-acceptance.js";
import type { TakeoverOutcome } from "../../tools/takeover/take-over.js";
import type { OnProgress } from "../../tools/takeover/types.js";
import { WARNING } from "../../tools/takeover/warning-marker-phrases.js";

export const DID: Readonly<Record<TakeoverOutcome["did"], string>> = {
  "taken-over": "taken over",
  already: "these log directories have already been taken over",
  joined: "the cluster was taken over without this node, which now joins the cluster",
  nothing: "these log directories already belong to Kontiki",
};

const WARNINGS: readonly string[] = [ACCEPTED, ...Object.values(WARNING)];

/** Whether a line of the report says that something is dropped or at risk. */
export const isWarning = (line: string): boolean => WARNINGS.some((words) => line.includes(words));

/** @throws UsageError */
export function lossNames(options: readonly string[] = []): readonly string[] {
  const names = options.flatMap((text) => commaList(text));
  const wrong = names.find((name) => !isLossName(name));
  if (wrong !== undefined)
    throw new UsageError(`--accept-loss ${wrong}: use the names that --dry-run shows, such as retention:orders`);
  return names;
}

export function progressText({ step, done, all }: Parameters<OnProgress>[0]): string {
  return all > 0 ? `${step}: ${Math.floor((100 * done) / all)} %` : step;
}
