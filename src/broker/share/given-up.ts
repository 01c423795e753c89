/** Counts the records that a share partition gives up on. Pure. */
import { type GivenUp, NONE_GIVEN_UP } from "../../protocol/wire/internal/given-up.js";
import type { DeadRecords } from "./dead-letters/dead-letters.js";

/** @param records ascending */
export function withGivenUp(
  before: GivenUp = NONE_GIVEN_UP,
  records: readonly DeadRecords[],
  { kind, wallMs }: { readonly kind: "lettered" | "dropped"; readonly wallMs: number },
): GivenUp {
  const count = records.reduce((sum, one) => sum + one.lastOffset - one.firstOffset + 1, 0);
  const droppedOffset = Math.max(before.droppedOffset, kind === "dropped" ? (records.at(-1)?.lastOffset ?? -1) : -1);
  return { ...before, [kind]: before[kind] + count, droppedOffset, lastMs: Math.floor(wallMs) };
}
