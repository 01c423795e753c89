import { createHash } from "node:crypto";
import { type Uuid, uuidAt } from "../../../platform/base/ids.js";

/** The id of a topic that has none, as before Kafka 2.8. It is the same on each node and in each run. */
export function derivedTopicId(clusterId: string, topic: string): Uuid {
  const bytes = createHash("sha256").update(`kontiki-takeover/${clusterId}/${topic}`).digest();
  // So it is none of the ids that Kafka reserves, and does not begin with "-", which tools take for an option.
  bytes.writeUInt8((bytes.readUInt8(0) & 0x3f) | 0x40, 0);
  return uuidAt(bytes, 0);
}
