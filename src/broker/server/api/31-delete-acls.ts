/**
 * DeleteAcls, versions 1-3 (KIP-140): removes the ACLs that match, and returns them. Each filter has its own result.
 *
 *   v1  prefixes (KIP-290)
 *   v3  ACLs on user resources (KIP-373)
 *
 * Needs ALTER on the cluster.
 */
import { errorFields } from "../../../protocol/wire/errors.js";
import type { Acl } from "../../../protocol/security/acl/acl.js";
import { CLUSTER_DENIED, NO_AUTHORIZER } from "../shared-authorization-checks.js";
import { DONE } from "../admin-handler-helpers.js";
import { alterRules } from "../alter-security.js";
import { handler } from "../api-handler-wrapper.js";
import { entryFields, readFilter, resourceFields } from "./acl-conversion.js";

/** How long to wait for up-to-date metadata, because a filter may target an ACL that was just created. */
const UP_TO_DATE_MS = 10_000;

export const deleteAcls = handler("DeleteAcls", async (services, request, context) => {
  const rejectAll = (rejection: typeof NO_AUTHORIZER) => ({
    body: { filterResults: request.filters.map(() => rejection) },
  });
  if (!context.may("alter", "cluster")) return rejectAll(CLUSTER_DENIED);
  const { rules } = services.authorizer;
  if (rules === undefined) return rejectAll(NO_AUTHORIZER);
  if (!(await services.coordination.confirmLease(UP_TO_DATE_MS))) return rejectAll(NO_CONTROLLER);

  const found = request.filters.map((requested) => {
    const filter = readFilter(requested);
    if ("error" in filter) return filter;
    return [...rules.matching(filter)].flatMap(({ resource, entries }) =>
      entries.map((entry): Acl => ({ ...resource, ...entry })),
    );
  });
  const matching = found.flatMap((one) => ("error" in one ? [] : one));
  const outcomeOf = await alterRules(services.coordination, "remove", matching);
  const fieldsOf = (rule: Acl) => ({ ...errorFields(outcomeOf(rule)), ...resourceFields(rule), ...entryFields(rule) });
  const filterResults = found.map((one) =>
    "error" in one ? errorFields(one) : { ...errorFields(DONE), matchingAcls: one.map(fieldsOf) },
  );
  return { body: { filterResults } };
});

const NO_CONTROLLER = errorFields({
  error: "REQUEST_TIMED_OUT",
  message: "this broker could not confirm with the controller that its ACLs are up to date: retry",
});
