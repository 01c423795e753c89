import { expect, test } from "vitest";
import {
  type CleanerEvent,
  type CleanerState,
  CONFIRMED_ROUNDS,
  decideObjectDeletion,
  nextCleanerState,
  type RoundOutcome,
} from "../../../src/broker/tier/cleaner-state.js";
import { NO_TIERS } from "../../../src/controller/metadata/tier-table.js";

const OUTCOMES: Readonly<Record<string, RoundOutcome>> = {
  c: { is: "uncontested", writeError: null },
  w: { is: "uncontested", writeError: "full" },
  f: { is: "failed" },
  x: { is: "contested", claims: ["other"] },
};

/**
 * `steps` has one letter per round, and "!" for a confirmation.
 * @returns the index of the round whose garbage may be deleted
 */
function deletableRound(steps: string): number | null {
  const events = Array.from(steps, (step, i): CleanerEvent => {
    const outcome = OUTCOMES[step];
    const tiers = { ...NO_TIERS, claims: [String(i)] };
    return outcome === undefined ? { is: "confirmed" } : { is: "round", tiers, outcome };
  });
  const state = events.reduce<CleanerState>(nextCleanerState, { name: "claiming", rounds: [] });
  const tiers = decideObjectDeletion(state);
  return tiers === null ? null : Number(tiers.claims[0]);
}

test.each<[string, number | null]>([
  ["ccc", null],
  ["cccc", 0],
  ["ccccc", 1],
  ["ccccfccc", null],
  ["ccccxccc", null],
  ["ccccwccc", null],
  ["ccccwcccc", 5],
  ["wwww", null],
  ["www!", null],
  ["wwww!", 0],
  ["!wcwc", 1],
  ["!wwfwww", null],
  ["!wwfwwww", 4],
  ["!xwwww", null],
  ["x!wwww", null],
  ["w!ccccw", null],
])("after the cleaner history %s, objects that were garbage in cleaner pass %s may be deleted", (steps, round) => {
  expect(deletableRound(steps)).toBe(round);
});

test("an operator's confirmation to delete objects from a full bucket expires", () => {
  expect(deletableRound(`!${"w".repeat(CONFIRMED_ROUNDS - 1)}`)).not.toBeNull();
  expect(deletableRound(`!${"w".repeat(CONFIRMED_ROUNDS)}`)).toBeNull();
});
