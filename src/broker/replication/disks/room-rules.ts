/** Decides which writes a replica accepts at each disk space level (log/directory/room.ts). */
import type { NodeId } from "../../../platform/base/ids.js";
import type { Room } from "../../log/directory/room.js";
import { isInternalTopic } from "../../../controller/metadata/topic-name.js";
import type { Replica } from "../replica.js";

type Log = { readonly topic: string; readonly room: Pick<Room, "level"> };

/** Whether the log has disk space for new records. Internal topics may use most of the reserve. */
export function hasRoom({ topic, room: { level } }: Log): boolean {
  return level === "ample" || level === "near" || (level === "reserve" && isInternalTopic(topic));
}

/**
 * Whether the log has disk space for writes that may use the reserve because others wait for them: transaction markers,
 * and replicated records while this replica is in the ISR or the ELR.
 */
export function hasReserve({ room }: Log): boolean {
  return room.level !== "none";
}

/** The broker whose full disk keeps producers from writing to this leader; null if there is none. */
export function fullBroker({ log, role, fullFollower }: Replica): NodeId | null {
  return role.name === "leader" && !hasRoom(log) ? role.view.self : fullFollower;
}

/** The error message that producers receive when a broker's disk is full. */
export function noRoom(broker: NodeId): string {
  return `free disk space on broker ${broker} is below the reserve (kontiki.disk.reserve.percent): writes resume when space is freed. Run "kontiki status" to see whether topics or other files use the space`;
}
