import { createHash } from "node:crypto";
import { type Uuid, uuidAt } from "../../../platform/base/branded-id-types.js";

/** Derives an id for a topic from before Kafka 2.8. The result is the same on every node and in every run. */
export function derivedTopicId(clusterId: string, topic: string): Uuid {
  const bytes = createHash("sha256").update(`kontiki-takeover/${clusterId}/${topic}`).digest();
  // Avoids Kafka's reserved ids, and a leading "-" that tools would parse as an option.
  bytes.writeUInt8((bytes.readUInt8(0) & 0x3f) | 0x40, 0);
  return uuidAt(bytes, 0);
}
