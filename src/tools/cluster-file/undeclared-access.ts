/**
 * Finds the ACLs, users and quotas that a cluster has, but its file does not declare. A file is complete for each of
 * these sections that it contains, even if the section is empty.
 */
import { type AccessSection, type ClusterFile, type ClusterState, entityText } from "./cluster-file.js";
import { aclKey } from "./parse-acl-entries.js";
import type { Change } from "./plan-cluster-changes.js";

export function declares(file: ClusterFile, section: AccessSection): boolean {
  return file[section].length > 0 || file.emptySections?.includes(section) === true;
}

export const isRevocation = ({ kind }: Change): boolean => ["delete-user", "remove-acl", "remove-quota"].includes(kind);

/** @returns the changes that remove them */
export function undeclaredAccess(file: ClusterFile, state: ClusterState): readonly Change[] {
  const users = new Map(file.users.map(({ name, mechanisms }) => [name, mechanisms]));
  const acls = new Set(file.acls.map(({ acl }) => aclKey(acl)));
  const quotas = new Map(file.quotas.map(({ entity, values }) => [entityText(entity), values]));
  return [
    ...(declares(file, "users") ? [...state.users] : []).flatMap(([name, all]): Change[] => {
      const wanted: readonly string[] | null | undefined = users.get(name); // null allows any mechanism
      const credentials = wanted === null ? [] : all.filter(({ mechanism }) => wanted?.includes(mechanism) !== true);
      return credentials.length === 0 ? [] : [{ kind: "delete-user", line: null, name, credentials }];
    }),
    ...(declares(file, "acls") ? state.acls : [])
      .filter((acl) => !acls.has(aclKey(acl)))
      .map((acl): Change => ({ kind: "remove-acl", line: null, name: acl.principal, acl })),
    ...(declares(file, "quotas") ? state.quotas : []).flatMap(({ entity, values: rates }): Change[] => {
      const name = entityText(entity);
      const values = Object.entries(rates)
        .filter(([key]) => quotas.get(name)?.has(key) !== true)
        .map(([key, from]) => ({ name: key, from, to: null }));
      return values.length === 0 ? [] : [{ kind: "remove-quota", line: null, name, entity, values }];
    }),
  ];
}
