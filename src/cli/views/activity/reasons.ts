/** In a few words, why the groups that lag most do. */
import type { LaggingGroup } from "../../../views/overview.js";
import type { GroupLag } from "./lags.js";
import type { Visit } from "./visit.js";

export function withReasons(_visit: Visit, groups: readonly GroupLag[]): Promise<readonly LaggingGroup[]> {
  return Promise.resolve(groups.map(({ row }) => ({ ...row, reason: row.members === 0 ? "no members" : null })));
}
