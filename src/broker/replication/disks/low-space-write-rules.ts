/** Decides which writes a replica accepts at each disk space level (log/directory/free-space-levels.ts). */
import type { NodeId } from "../../../platform/base/branded-id-types.js";
import type { DiskSpaceState } from "../../log/directory/free-space-levels.js";
import { isInternalTopic } from "../../../controller/metadata/topic-name.js";
import type { Replica } from "../replica.js";

type Log = { readonly topic: string; readonly space: Pick<DiskSpaceState, "level"> };

/** Whether the log has disk space for new records. Internal topics may use most of the reserve. */
export function hasSpace({ topic, space: { level } }: Log): boolean {
  return level === "ample" || level === "near" || (level === "reserve" && isInternalTopic(topic));
}

/**
 * Whether the log has disk space for writes that may use the reserve because others wait for them: transaction markers,
 * and replicated records while this replica is in the ISR or the ELR.
 */
export function hasReserve({ space }: Log): boolean {
  return space.level !== "none";
}

/** The broker whose full disk keeps producers from writing to this leader; null if there is none. */
export function fullBroker({ log, role, fullFollower }: Replica): NodeId | null {
  return role.name === "leader" && !hasSpace(log) ? role.view.self : fullFollower;
}

/** The error message that producers receive when a broker's disk is full. */
export function diskFullMessage(broker: NodeId): string {
  return `free disk space on broker ${broker} is below the reserve (kontiki.disk.reserve.percent): writes resume when space is freed. Run "kontiki status" to see whether topics or other files use the space`;
}
