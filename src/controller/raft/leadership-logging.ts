/** Logs changes of the quorum's leader. */
import type { Logger } from "../../platform/world/logger.js";
import type { Leadership } from "./quorum-interfaces.js";

export function logLeadership(logger: Logger, change: Leadership): void {
  if (change.leader === null) logger.info({ ...change }, "metadata quorum has no leader");
  else
    logger.info({ ...change }, change.ready ? "became leader of the metadata quorum" : "metadata quorum has a leader");
}
