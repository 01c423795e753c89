/**
 * UnregisterBroker, version 0: removes the registration of a decommissioned broker. Any broker forwards it to the
 * active controller.
 *
 * Needs ALTER on the cluster.
 */
import type { NodeId } from "../../../platform/base/branded-id-types.js";
import { errorFields } from "../../../protocol/wire/errors.js";
import { CLUSTER_DENIED } from "../shared-authorization-checks.js";
import { resultAt, type Outcome } from "../admin-handler-helpers.js";
import { handler } from "../api-handler-wrapper.js";

const WITHIN_MS = 10_000; // the request has no timeout of its own
const TOO_OLD: Outcome = {
  error: "UNSUPPORTED_VERSION",
  message: "the active controller runs an older build that cannot unregister brokers: upgrade all nodes first",
};

export const unregisterBroker = handler("UnregisterBroker", async (services, { brokerId }, context) => {
  if (!context.may("alter", "cluster")) return { body: CLUSTER_DENIED };
  const broker = brokerId as NodeId; // the controller checks whether it exists
  const reply = await services.coordination.admin({ kind: "unregister-broker", broker }, WITHIN_MS);
  return { body: errorFields(resultAt(reply, 0, TOO_OLD)) };
});
