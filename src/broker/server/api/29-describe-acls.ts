/**
 * DescribeAcls, versions 1-3 (KIP-140): lists the ACLs that match a filter.
 *
 *   v1  prefixes (KIP-290)
 *   v3  ACLs on user resources (KIP-373)
 *
 * Needs DESCRIBE on the cluster. A filter with unknown codes gets INVALID_REQUEST; Kafka closes the connection.
 */
import { errorFields } from "../../../protocol/wire/errors.js";
import { CLUSTER_DENIED, NO_AUTHORIZER } from "../shared-authorization-checks.js";
import { handler } from "../api-handler-wrapper.js";
import { entryFields, readFilter, resourceFields } from "./acl-conversion.js";

export const describeAcls = handler("DescribeAcls", ({ authorizer: { rules } }, request, context) => {
  if (!context.may("describe", "cluster")) return { body: CLUSTER_DENIED };
  if (rules === undefined)
    return { body: { ...NO_AUTHORIZER, errorMessage: "No Authorizer is configured on the broker" } };
  const filter = readFilter(request);
  if ("error" in filter) return { body: errorFields(filter) };
  const resources = Array.from(rules.matching(filter), ({ resource, entries }) => ({
    ...resourceFields(resource),
    acls: entries.map(entryFields),
  }));
  return { body: { resources } };
});
