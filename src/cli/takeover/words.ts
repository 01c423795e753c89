/** What the command and a start both say about a takeover. */
import type { TakeoverOutcome } from "../../tools/takeover/take-over.js";
import type { OnProgress } from "../../tools/takeover/types.js";

export const DID: Readonly<Record<TakeoverOutcome["did"], string>> = {
  "taken-over": "taken over",
  already: "these folders were taken over before",
  joined: "the cluster was taken over without this node, which joins it",
  nothing: "these folders are Kontiki's already",
};

export function progressText({ step, done, all }: Parameters<OnProgress>[0]): string {
  return all > 0 ? `${step}: ${Math.floor((100 * done) / all)} %` : step;
}
