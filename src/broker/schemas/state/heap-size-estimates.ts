/** Estimates the heap usage of parsed registry records. */
import { stringBytes } from "../../shards/coordinator-memory-accounting.js";
import type { SchemaValue } from "./records.js";

/** A version with its GUID, its fingerprints and its entries in the indexes. */
const VERSION_BYTES = 840;
/** The second GUID of a version with metadata or rules, with its index entry. */
const GUID_BYTES = 160;
/** A reference's entry in the index of referrers. */
const REFERRER_BYTES = 128;
const OBJECT_BYTES = 64;
const MEMBER_BYTES = 48;

export function versionBytes({ subject, content, unknown }: SchemaValue): number {
  const { text, references, metadata, ruleSet } = content;
  const referrers = references.reduce((sum, one) => sum + REFERRER_BYTES + stringBytes(one.subject), 0);
  const guid = metadata === undefined && ruleSet === undefined ? 0 : GUID_BYTES;
  return VERSION_BYTES + guid + referrers + jsonBytes([subject, text, metadata, ruleSet, unknown, ...references]);
}

export function settingBytes(subject: string | null, value: object | null | undefined): number {
  return value == null ? 0 : MEMBER_BYTES + jsonBytes([subject, value]);
}

/** Does not recurse, because another registry may have stored deeply nested values. */
function jsonBytes(pending: unknown[]): number {
  let bytes = 0;
  while (pending.length > 0) {
    const value = pending.pop();
    if (typeof value === "string") bytes += stringBytes(value);
    if (typeof value !== "object" || value === null) continue;
    bytes += OBJECT_BYTES;
    for (const [name, member] of Object.entries(value)) {
      bytes += Array.isArray(value) ? 16 : MEMBER_BYTES + stringBytes(name);
      pending.push(member);
    }
  }
  return bytes;
}
