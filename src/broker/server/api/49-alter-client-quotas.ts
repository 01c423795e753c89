/**
 * AlterClientQuotas, versions 0-1 (KIP-546): sets and removes quotas. Each entity has its own result. The versions
 * differ in their encoding only.
 *
 * Needs ALTER_CONFIGS on the cluster. Unlike in Kafka, an entity of type ip has to be an address, not a host name.
 */
import type { SecurityAlteration } from "../../../controller/coordination/admin-command-types.js";
import { errorFields } from "../../../protocol/wire/errors.js";
import type { AlterClientQuotasRequest } from "../../../protocol/wire/messages/49-alter-client-quotas.js";
import { readOperations, readOwner } from "../../../protocol/security/quotas/alter-validation.js";
import { DENIED } from "../shared-authorization-checks.js";
import { alterEach, DONE, splitDuplicates, type Outcome, type ValidatedChange } from "../admin-handler-helpers.js";
import { alterSecurity } from "../alter-security.js";
import { handler } from "../api-handler-wrapper.js";
import { storedEntry } from "../quotas/stored-quotas.js";

type Entry = AlterClientQuotasRequest["entries"][number];
type ValidatedChanges = readonly (readonly [Entry, ValidatedChange<SecurityAlteration>])[];

export const alterClientQuotas = handler("AlterClientQuotas", async (services, { entries, validateOnly }, context) => {
  const results: ValidatedChanges = context.may("alter-configs", "cluster")
    ? validated(entries)
    : entries.map((entry) => [entry, DENIED.cluster]);
  const altered = await alterEach(results, async (alterations) =>
    validateOnly ? alterations.map(() => DONE) : await alterSecurity(services.coordination, alterations),
  );
  return { body: { entries: altered.map(([{ entity }, outcome]) => ({ entity, ...errorFields(outcome) })) } };
});

/** Rejects an entity that appears twice, because the intended change is ambiguous. */
function validated(entries: readonly Entry[]): ValidatedChanges {
  const validated = entries.map((entry) => [entry, validate(entry)] as const);
  const keyOf = ({ type, name }: SecurityAlteration) => `${type}/${name}`;
  const valid = validated.flatMap(([, one]) => ("change" in one ? [one.change] : []));
  const duplicates = new Set(splitDuplicates(valid, keyOf).duplicates);
  return validated.map(([entry, one]) => [
    entry,
    "change" in one && duplicates.has(keyOf(one.change)) ? duplicate(entry) : one,
  ]);
}

function validate(entry: Entry): ValidatedChange<SecurityAlteration> {
  const owner = readOwner(entry.entity);
  if (!owner.ok) return { error: "INVALID_REQUEST", message: owner.wrong };
  if (new Set(entry.ops.map(({ key }) => key)).size < entry.ops.length) return duplicate(entry);
  const changes = readOperations(owner.value, entry.ops);
  if (!changes.ok) return { error: "INVALID_REQUEST", message: changes.wrong };
  return { change: { ...storedEntry(owner.value), changes: changes.value } };
}

function duplicate({ entity }: Entry): Outcome {
  const names = entity.map(({ entityType, entityName }) => `${entityType}=${entityName}`);
  return {
    error: "INVALID_REQUEST",
    message: `Ignoring duplicate entity ClientQuotaEntity(entries={${names.join(", ")}})`,
  };
}
