/** Checks of replicas that a client assigns by hand. */
import type { NodeId } from "../../../platform/base/ids.js";
import type { ClusterImage } from "../../metadata/cluster-image.js";
import { registeredBroker } from "../../metadata/image.js";
import { REPLICAS_MAX } from "../../metadata/partition-columns.js";
import type { ErrorName } from "../../../protocol/wire/errors.js";
import { isAlive } from "./context.js";

/** One item of an admin command is refused; the others go on. */
export class Refused extends Error {
  constructor(
    readonly error: ErrorName,
    message: string,
  ) {
    super(message);
  }
}

/** @throws Refused */
export function checkReplicas(image: ClusterImage, brokers: readonly NodeId[]): void {
  if (brokers.length === 0 || brokers.length > REPLICAS_MAX || new Set(brokers).size !== brokers.length)
    throw new Refused("INVALID_REPLICA_ASSIGNMENT", "each partition needs some brokers, each once");
  for (const id of brokers)
    if (registeredBroker(image, id) === null)
      throw new Refused("INVALID_REPLICA_ASSIGNMENT", `there is no broker ${id}`);
}

/** For a new partition, which needs a leader at once. @throws Refused */
export function checkAssignment(image: ClusterImage, brokers: readonly NodeId[], width: number): void {
  checkReplicas(image, brokers);
  if (brokers.length !== width)
    throw new Refused("INVALID_REPLICA_ASSIGNMENT", "every partition needs the same number of replicas");
  if (!brokers.some((id) => isAlive(image, id)))
    throw new Refused("INVALID_REPLICA_ASSIGNMENT", `none of the brokers ${brokers.join(", ")} is up`);
}
