/**
 * CreateAcls, versions 1-3 (KIP-140): adds ACLs. Each has its own result; an existing ACL is not an error.
 *
 *   v1  prefixes (KIP-290)
 *   v3  ACLs on user resources (KIP-373)
 *
 * Needs ALTER on the cluster.
 * Not supported: subnets as hosts (KIP-1276), which are rejected.
 */
import { errorFields } from "../../../protocol/wire/errors.js";
import { CLUSTER_DENIED, NO_AUTHORIZER } from "../shared-authorization-checks.js";
import { alterRules } from "../alter-security.js";
import { handler } from "../api-handler-wrapper.js";
import { isSubnet } from "../../../protocol/security/acl/acl.js";
import { readRule } from "./acl-conversion.js";

/** Such an ACL would match no client, so a Deny would have no effect. Kafka returns this error below 4.4-IV1. */
const NO_SUBNETS = {
  error: "UNSUPPORTED_VERSION",
  message: "the host of an ACL cannot be a subnet: create one ACL for each address",
} as const;

export const createAcls = handler("CreateAcls", async (services, request, context) => {
  const rejectAll = (rejection: typeof NO_AUTHORIZER) => ({
    body: { results: request.creations.map(() => rejection) },
  });
  if (!context.may("alter", "cluster")) return rejectAll(CLUSTER_DENIED);
  if (services.authorizer.rules === undefined) return rejectAll(NO_AUTHORIZER);

  const rules = request.creations.map((one) => (isSubnet(one.host) ? NO_SUBNETS : readRule(one)));
  const valid = rules.flatMap((rule) => ("error" in rule ? [] : rule));
  const outcomeOf = await alterRules(services.coordination, "add", valid);
  return { body: { results: rules.map((rule) => errorFields("error" in rule ? rule : outcomeOf(rule))) } };
});
