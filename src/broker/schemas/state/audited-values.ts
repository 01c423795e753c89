/** Summarizes records for the audit log. Schemas, metadata and rules are omitted, because they may contain secrets. */
import type { CallAudit } from "../registry-interfaces.js";
import type { RegistryState } from "./registry-state.js";
import type { RegistryRecord } from "./records.js";

const SETTINGS: readonly string[] = ["compatibilityLevel", "normalize", "validateNewSchemas", "mode"];

const plain = (value: unknown) => (typeof value === "string" || typeof value === "boolean" ? value : null);
const versionText = (version: { readonly id: number; readonly deleted: boolean } | null | undefined) =>
  version == null ? null : `id ${version.id}${version.deleted ? ", soft-deleted" : ""}`;

/** @param state does not contain the records yet */
export function auditedValues(state: RegistryState, records: readonly RegistryRecord[]): CallAudit["written"] {
  const { before, after }: NonNullable<CallAudit["written"]> = { before: {}, after: {} };
  for (const record of records) {
    if (record.type === "SCHEMA") {
      before[`version ${record.version}`] = versionText(state.version(record.subject, record.version));
      after[`version ${record.version}`] = versionText(record.value);
    } else if (record.type === "DELETE_SUBJECT") after["softDeletedThroughVersion"] = record.version;
    else if (record.type === "CONFIG" || record.type === "MODE")
      for (const name of SETTINGS) {
        const [old, next] = [plain(state.setting(record.type, record.subject)?.[name]), plain(record.value?.[name])];
        if (old !== null || next !== null) [before[name], after[name]] = [old, next];
      }
  }
  return { before, after };
}
