/** In a few words, why the groups that lag most do: what `kontiki explain` finds, as far as the overview can wait for it. */
import { counted } from "../../../platform/base/counted.js";
import type { LaggingGroup } from "../../../protocol/reports/overview.js";
import { answered } from "../../../client/cluster/errors.js";
import { lagReasons } from "../../explain/explain.js";
import type { GroupLag } from "./lags.js";
import { answeredWithin, COSTS, type Visit } from "./visit.js";

/** Finding one may take a second of watching. */
const WAIT_MS = 1_500;
/** A view that has taken so long, as with a frozen broker, shows the reasons that it has. */
const LATE_MS = 600;
const REQUESTS_PER_GROUP = 15;
const PARTITION_COST_MS = 0.05;

export async function withReasons(
  visit: Visit,
  groups: readonly GroupLag[],
  { quick }: { readonly quick: boolean },
): Promise<readonly LaggingGroup[]> {
  const isLate = quick || visit.clock.nowMs() - visit.beganMs > LATE_MS;
  const reasons = groups.length === 0 || isLate ? visit.memory.reasons.last : await reasonsOf(visit, groups);
  return groups.map(({ row }) => {
    const found = reasons?.get(row.name);
    if (row.givenUp === undefined) return { ...row, reason: found?.brief ?? (row.members === 0 ? "no members" : null) };
    const other =
      found === undefined || ["healthy", "records-given-up"].includes(found.cause) ? "" : `; ${found.brief}`;
    return { ...row, reason: `${counted(row.givenUp, "record")} given up${other}` };
  });
}

function reasonsOf(visit: Visit, groups: readonly GroupLag[]) {
  const { client, clock, memory } = visit;
  return visit.kept(memory.reasons, null, "", async () => {
    const names = groups.map(({ row }) => row.name);
    const found = await answeredWithin(clock, WAIT_MS, answered(lagReasons(client, names)));
    const partitions = groups.reduce((sum, one) => sum + one.partitions, 0);
    return {
      value: found ?? new Map(),
      costMs: groups.length * REQUESTS_PER_GROUP * COSTS.request + partitions * PARTITION_COST_MS,
    };
  });
}
