/** Audit rules for ACLs, quotas and users. Of a credential, only its existence is logged. */
import type { MetadataImage } from "../../../controller/metadata/image-interfaces.js";
import { readOwner } from "../../../protocol/security/quotas/alter-validation.js";
import { SCRAM_MECHANISMS } from "../../../protocol/security/scram.js";
import { readFilter, readRule } from "../api/acl-conversion.js";
import { quotasIn, storedEntry } from "../quotas/stored-quotas.js";
import { partialResultOf, resultOf, type Change, type ChangeResult } from "./audit-trail.js";
import { HIDDEN } from "./config-rules.js";
import type { RequestOf, Rule } from "./rule-types.js";

function aclChange(acl: ReturnType<typeof readFilter>, side: "before" | "after", code: number | undefined): Change {
  if ("error" in acl) return { resource: "acl:invalid", ...resultOf(code) };
  const { type, name, pattern, principal, host, operation, permission } = acl;
  const values = { pattern, principal, host, operation, permission };
  return { resource: `acl:${type ?? "any"}:${name ?? ""}`, ...resultOf(code), [side]: values };
}

export const createAcls: Rule<"CreateAcls"> = ({ creations }) =>
  function* ({ results }) {
    for (const [i, one] of creations.entries()) yield aclChange(readRule(one), "after", results?.[i]?.errorCode);
  };

/** Lists each ACL that matched, or the filter itself if it was rejected. */
export const deleteAcls: Rule<"DeleteAcls"> = ({ filters }) =>
  function* ({ filterResults }) {
    for (const [i, filter] of filters.entries()) {
      const { errorCode = 0, matchingAcls = [] } = filterResults?.[i] ?? {};
      if (errorCode !== 0) yield aclChange(readFilter(filter), "before", errorCode);
      for (const one of matchingAcls) {
        // The handler sets every field.
        const acl = { ...one, resourcePatternType: one.patternType } as RequestOf<"CreateAcls">["creations"][number];
        yield aclChange(readRule(acl), "before", one.errorCode);
      }
    }
  };

export const alterQuotas: Rule<"AlterClientQuotas"> = ({ entries, validateOnly }, { image }) => {
  if (validateOnly) return null;
  return function* (response) {
    for (const [i, { entity, ops }] of entries.entries()) {
      const owner = readOwner(entity);
      const stored = owner.ok ? storedEntry(owner.value) : null;
      const [old] = stored === null ? [] : quotasIn(image, new Set([`${stored.type}/${stored.name}`]));
      yield {
        resource: `quota:${entity.map((one) => `${one.entityType}=${one.entityName ?? "<default>"}`).join()}`,
        ...resultOf(response.entries?.[i]?.errorCode),
        before: Object.fromEntries(ops.map(({ key }) => [key, old?.values.get(key) ?? null])),
        after: Object.fromEntries(ops.map(({ key, value, remove }) => [key, remove ? null : value])),
      };
    }
  };
};

type Credential = readonly [user: string, mechanism: string | undefined, value: typeof HIDDEN | null];

function* userChanges(
  image: MetadataImage,
  credentials: readonly Credential[],
  resultFor: (user: string) => ChangeResult,
): Iterable<Change> {
  const users = new Map<string, Change["after"]>();
  for (const [user, mechanism = "unknown", value] of credentials)
    users.set(user, { ...users.get(user), [mechanism]: value });
  for (const [user, after = {}] of users) {
    const old = image.config("user", user);
    const before = Object.fromEntries(Object.keys(after).map((name) => [name, old.has(name) ? HIDDEN : null]));
    yield { resource: `user:${user}`, ...resultFor(user), before, after };
  }
}

export const alterUsers: Rule<"AlterUserScramCredentials"> =
  ({ deletions, upsertions }, { image }) =>
  (response) => {
    const codes = new Map(response.results?.map(({ user, errorCode }) => [user, errorCode]));
    const credentials = [
      ...deletions.map(({ name, mechanism }): Credential => [name, SCRAM_MECHANISMS[mechanism - 1], null]),
      ...upsertions.map(({ name, mechanism }): Credential => [name, SCRAM_MECHANISMS[mechanism - 1], HIDDEN]),
    ];
    return userChanges(image, credentials, (user) => resultOf(codes.get(user)));
  };

export const importUsers: Rule<"ImportCredentials"> =
  (request, { image }) =>
  (response) => {
    const credentials = request.credentials.map(({ user, mechanism }): Credential => [
      user,
      SCRAM_MECHANISMS.find((one) => one === mechanism),
      HIDDEN,
    ]);
    const result = resultOf(response.errorCode);
    const isInvalid = result.error === "UNACCEPTABLE_CREDENTIAL"; // checked before any user is imported
    return userChanges(image, credentials, () => (isInvalid ? result : partialResultOf(response.errorCode)));
  };
