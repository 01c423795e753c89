/**
 * DescribeClientQuotas, versions 0-1 (KIP-546): lists the quotas of the entities that match a filter. The versions
 * differ in their encoding only.
 *
 * Needs DESCRIBE_CONFIGS on the cluster.
 */
import { errorFields } from "../../../protocol/wire/errors.js";
import { readFilter } from "../../../protocol/security/quotas/describe-request-filter.js";
import { CLUSTER_DENIED } from "../shared-authorization-checks.js";
import { handler } from "../api-handler-wrapper.js";
import { namedEntity, quotasIn } from "../quotas/stored-quotas.js";

export const describeClientQuotas = handler("DescribeClientQuotas", (services, request, context) => {
  if (!context.may("describe-configs", "cluster")) return { body: { ...CLUSTER_DENIED, entries: null } };
  const filter = readFilter(request.components, request.strict);
  if (!filter.ok) return { body: { ...errorFields(filter), entries: null } };
  const entries = quotasIn(services.coordination.image).flatMap(({ owner, values }) => {
    const entity = namedEntity(owner);
    return filter.fits(entity) ? [{ entity, values: Array.from(values, ([key, value]) => ({ key, value })) }] : [];
  });
  return { body: { entries } };
});
