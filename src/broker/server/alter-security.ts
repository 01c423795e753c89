/** Changes access rules, users and quotas in the metadata. Each change has its own result. */
import type { SecurityAlteration } from "../../controller/coordination/admin.js";
import type { Coordination } from "../../controller/coordination/coordination.js";
import { resultAt, type Outcome } from "./admin.js";

const DEADLINE_MS = 30_000;
const TOO_OLD: Outcome = {
  error: "UNSUPPORTED_VERSION",
  message:
    "the active controller runs an older version, which does not support access rules, users and quotas: upgrade every node, then retry",
};

/** @returns one result for each, in order */
export async function alterSecurity(
  coordination: Pick<Coordination, "admin">,
  alterations: readonly SecurityAlteration[],
): Promise<readonly Outcome[]> {
  if (alterations.length === 0) return [];
  const reply = await coordination.admin({ kind: "alter-security", alterations }, DEADLINE_MS);
  return alterations.map((_, i) => resultAt(reply, i, TOO_OLD));
}
