/** Formats a plan for display. */
import { counted } from "../../platform/base/plurals.js";
import { groupBy } from "../../platform/base/group-by.js";
import { table } from "../../platform/base/terminal-table.js";
import { aclKey } from "../cluster-file/parse-acl-entries.js";
import type { Change, Difference } from "../cluster-file/plan-cluster-changes.js";
import { TYPE_NAMES } from "../cluster-file/schemas/desired-schemas.js";
import { amountText } from "../../platform/format/setting-values-with-units.js";
import { resourceWords } from "../access/acls.js";
import { lossText } from "../common/topic-deletion-record-counts.js";

const VERBS: { readonly [kind in Change["kind"]]: string } = {
  "create-topic": "create",
  "configure-topic": "change",
  "add-partitions": "change",
  "add-replicas": "move",
  "delete-topic": "DELETE",
  "configure-cluster": "change",
  "configure-group": "change",
  "create-user": "create",
  "set-password": "change",
  "add-acl": "create",
  "set-quota": "set",
  "delete-user": "DELETE",
  "remove-acl": "DELETE",
  "remove-quota": "DELETE",
  "add-schema": "add",
  "configure-subject": "change",
};

export function subjectOf({ kind, name }: Change): string {
  if (kind === "configure-cluster") return "settings";
  if (kind === "configure-group") return `group ${name}`;
  if (kind === "add-schema" || kind === "configure-subject") return `subject ${name}`;
  if (kind === "create-user" || kind === "set-password" || kind === "delete-user") return `user ${name}`;
  return `${kind.endsWith("-acl") ? "ACL of" : kind.endsWith("-quota") ? "quota of" : "topic"} ${name}`;
}

/** ACLs that differ only in their operation share a row. @param statusOf adds a status column */
export function changesTable(changes: readonly Change[], statusOf?: (change: Change) => string): string {
  const lines = groupBy(changes, (one) =>
    "acl" in one ? `${statusOf?.(one)} ${one.kind} ${aclKey({ ...one.acl, operation: "all" })}` : one,
  );
  const rows = [...lines.values()].flatMap((same) =>
    same
      .slice(0, 1)
      .map((one) => [...(statusOf ? [statusOf(one)] : []), VERBS[one.kind], subjectOf(one), detailsOf(one, same)]),
  );
  return table([...(statusOf ? ["STATUS"] : []), "ACTION", "WHAT", "DETAILS"], rows);
}

function detailsOf(change: Change, same: readonly Change[]): string {
  switch (change.kind) {
    case "create-topic":
      return [
        ...(change.partitions === null ? [] : [counted(change.partitions, "partition")]),
        ...(change.replicas === null ? [] : [counted(change.replicas, "replica")]),
        ...change.config.map(({ name, to }) => `${name}=${valueText(name, to)}`),
      ].join(", ");
    case "configure-topic":
    case "configure-group":
    case "configure-cluster":
    case "configure-subject":
      return differencesText(change.config);
    case "set-quota":
    case "remove-quota":
      return differencesText(change.values);
    case "add-schema":
      return `${TYPE_NAMES[change.type]}, ${change.latest === null ? "first version" : `after version ${change.latest}`}`;
    case "add-partitions":
      return `partitions ${change.from} -> ${change.to}; keys will map to other partitions`;
    case "add-replicas":
      return `replicas ${change.from} -> ${change.to}`;
    case "delete-topic": {
      const { partitions, records = 0, uncountedPartitions = partitions } = change;
      return `${counted(partitions, "partition")}, with ${lossText([{ records, uncountedPartitions }])}`;
    }
    case "create-user":
    case "set-password":
    case "delete-user":
      return `password for ${change.credentials.map(({ mechanism }) => mechanism).join(" and ")}`;
    case "add-acl":
    case "remove-acl": {
      const { acl } = change;
      const operations = same.flatMap((one) => ("acl" in one ? [one.acl.operation] : [])).join(", ");
      return `${acl.permission} ${operations} on ${resourceWords(acl)}${acl.host === "*" ? "" : ` from ${acl.host}`}`;
    }
  }
}

function differencesText(all: readonly Difference<string | number>[]): string {
  return all.map(({ name, from, to }) => `${name} ${valueText(name, from)} -> ${valueText(name, to)}`).join(", ");
}

function valueText(name: string, value: string | number | null): string {
  return value === null ? "default" : value === "" ? '""' : amountText(name, String(value));
}
