/**
 * A broker that is gone for good is unregistered, as in Kafka: it is listed no more and gets no new replicas, while its partitions go on naming it until they are
 * reassigned. What it alone has in sync stays its own: should it come back with that disk, it leads again; with another one it does not.
 */
import type { NodeId } from "../../../platform/base/ids.js";
import type { AdminReply, AdminResult } from "../admin.js";
import type { ClusterImage } from "../../metadata/cluster-image.js";
import type { MetadataRecord } from "../../metadata/records.js";
import { fenceBlock } from "./brokers.js";
import type { DecideContext, Decision } from "./context.js";
import { START } from "./partition-change.js";

/** In sync on a broker that is up: they lose it in one batch with its registration, which must not hold the controller up. */
const PARTITIONS_MAX = 10_000;

export function decideUnregister(image: ClusterImage, id: NodeId, context: DecideContext): Decision<AdminReply> {
  const answer = (
    result: Pick<AdminResult, "error" | "message">,
    records: readonly MetadataRecord[] = [],
  ): Decision<AdminReply> => ({
    records,
    reply: { error: null, message: null, results: [{ ...result, name: String(id) }] },
  });
  const broker = image.broker(id);
  if (broker === null || broker.unregistered === true)
    return answer({ error: "BROKER_ID_NOT_REGISTERED", message: `Broker ID ${id} is not currently registered` });
  // Of one that is fenced already the partitions have gone elsewhere, or are on their way.
  const { records, next } = broker.fenced
    ? { records: [], next: null }
    : fenceBlock(image, id, { from: START, limit: PARTITIONS_MAX }, context);
  if (next !== null)
    return answer({
      error: "POLICY_VIOLATION",
      message: `broker ${id} is up and in sync on more partitions than can leave it at once: stop it first`,
    });
  return answer({ error: "NONE", message: null }, [
    ...records,
    { kind: "broker-unregistered", id, secret: `${context.uuid()}${context.uuid()}` },
  ]);
}
