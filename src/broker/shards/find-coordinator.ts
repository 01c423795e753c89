/**
 * The coordinator of a group or transactional id is the leader of the internal topic's partition that its name hashes
 * to.
 */
import type { MetadataImage } from "../../controller/metadata/image-interfaces.js";
import type { ErrorName } from "../../protocol/wire/errors.js";
import { coordinatorPartition } from "../../protocol/wire/partitioning-hashes.js";

/** Where a coordinator is, or why it is not known. */
export interface CoordinatorLocation<Error extends ErrorName = "COORDINATOR_NOT_AVAILABLE"> {
  readonly error: "NONE" | Error;
  readonly message: string;
  readonly nodeId: number; // -1 on error, like the port
  readonly host: string;
  readonly port: number;
}

/**
 * @param listener the client's listener, which selects the coordinator's address
 * @returns null if the topic does not exist
 */
export function findCoordinator(
  image: MetadataImage,
  internalTopic: string,
  name: string,
  listener: string,
): CoordinatorLocation | null {
  const topic = image.topic(internalTopic);
  if (topic === null) return null;
  const leader = topic.partition(coordinatorPartition(name, topic.partitionCount))?.leader ?? null;
  const broker = leader === null ? null : image.broker(leader);
  if (broker === null || broker.fenced)
    return coordinatorUnknown("COORDINATOR_NOT_AVAILABLE", "The coordinator's partition has no leader.");
  const at = broker.listeners.find((one) => one.name === listener);
  if (at === undefined)
    return coordinatorUnknown("COORDINATOR_NOT_AVAILABLE", "The coordinator does not have this listener.");
  return { error: "NONE", message: "", nodeId: broker.id, host: at.host, port: at.port };
}

export function coordinatorUnknown<Error extends ErrorName>(error: Error, message: string): CoordinatorLocation<Error> {
  return { error, message, nodeId: -1, host: "", port: -1 };
}
