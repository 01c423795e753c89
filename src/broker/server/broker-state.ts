/** This broker's own state, for `kontiki status` and other commands of ours. It is served before the broker has joined the cluster, when nothing else is. */
import { CLUSTER } from "./authorizer.js";
import type { RequestContext } from "./request-context.js";
import type { BrokerServices } from "./services.js";

/** Longer than a healthy disk takes. */
const SILENT_DISK_MS = 3_000;

/** `troubles` may name addresses, so they are only sent to clients that may describe the cluster. */
export function brokerStateOf(
  { admission, authorizer, coordination, nodeId, world }: BrokerServices,
  { connection }: Pick<RequestContext, "connection">,
) {
  const { silentMs } = world.disk;
  const troubles = [
    ...(coordination.awaits === null ? [] : [coordination.awaits]),
    ...(silentMs < SILENT_DISK_MS ? [] : [`its disk has not responded for ${Math.round(silentMs / 1_000)} s`]),
  ];
  const mayDescribe =
    connection.gate?.isOpen !== false && authorizer.allows(connection, "describe", "cluster", CLUSTER);
  return {
    nodeId,
    isServing: admission.isOpen,
    controllerId: coordination.controller ?? -1,
    troubles: mayDescribe ? troubles : admission.isOpen ? [] : ["its log has the reason"],
  };
}
