/**
 * The minimum activity for a run to be conclusive. A cluster that was barely disturbed or barely used loses nothing, so
 * a pass would prove nothing.
 */
import type { Result } from "./run.js";
import { KINDS } from "./schedule.js";

const OK_SHARE_LEAST = 0.3;
/**
 * Thresholds for runs of at least ten minutes with every kind of fault. Shorter runs and runs of selected kinds are for
 * investigation, and are exempt.
 */
const WHOLE = { forMs: 600_000, faults: 60, kinds: 12, acknowledged: 1_000_000 };

export function whatLacks(
  {
    faults,
    skipped,
    acknowledged,
    okShare,
    bucket,
  }: Pick<Result, "faults" | "skipped" | "acknowledged" | "okShare" | "bucket">,
  { forMs, planned, kinds }: { readonly forMs: number; readonly planned: number; readonly kinds: number },
): readonly string[] {
  const lacking: string[] = [];
  const took = faults.filter(({ seen }) => seen !== null);
  if (took.length < planned) lacking.push(`${planned - took.length} of ${planned} faults had no effect`);
  if (okShare < OK_SHARE_LEAST) lacking.push(`only ${Math.round(okShare * 100)} % of requests were ok`);
  if (bucket?.reads === 0) lacking.push("no records were read from the bucket");
  if (forMs < WHOLE.forMs || kinds + skipped.length < KINDS.length) return lacking;
  const tookKinds = new Set(took.map(({ kind }) => kind)).size;
  if (took.length < WHOLE.faults)
    lacking.push(`only ${took.length} faults took effect, of ${WHOLE.faults} that a whole run has`);
  if (tookKinds < WHOLE.kinds)
    lacking.push(`only ${tookKinds} kinds of faults took effect, of ${WHOLE.kinds} that a whole run has`);
  if (acknowledged < WHOLE.acknowledged)
    lacking.push(`only ${acknowledged} records were acknowledged, of ${WHOLE.acknowledged} in a whole run`);
  return lacking;
}
