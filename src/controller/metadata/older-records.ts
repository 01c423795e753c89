/**
 * Records as clusters write them below feature level 3, and as any log may hold them: the end of a registration as a new one without listeners, and rules, users and quotas as
 * settings. Builds of that time carried both along without knowing them; a kind of its own would have stopped them.
 */
import type { BrokerState, ClusterImage } from "./cluster-image.js";
import { SECURITY_TYPES, type KeptType, type SecurityType } from "./image.js";
import type { MetadataRecord } from "./records.js";

/** The level from which on each record says what it does. */
export const OWN_RECORDS_LEVEL = 3;

type Registered = Extract<MetadataRecord, { kind: "broker-registered" }>;
type OlderRegistered = Registered & { readonly unregistered?: true };
type OlderConfigChanged = Omit<Extract<MetadataRecord, { kind: "config-changed" }>, "type"> & {
  readonly type: KeptType;
};
export type OlderRecord = MetadataRecord | OlderRegistered | OlderConfigChanged;

/** What is left of a broker without a registration. Its disk stays known, so that no replica of its leads with another one. */
export function endedRegistration(
  { id, incarnation, directories, rack, nodePort, features }: BrokerState,
  secret: string,
): OlderRegistered {
  return {
    kind: "broker-registered",
    id,
    incarnation,
    directories,
    rack,
    listeners: [],
    nodePort,
    features,
    secret,
    unregistered: true,
  };
}

/** @param image that the record was decided on */
export function toOlder(record: MetadataRecord, image: ClusterImage): OlderRecord {
  if (record.kind === "security-changed") return { ...record, kind: "config-changed" };
  if (record.kind !== "broker-unregistered") return record;
  const broker = image.broker(record.id);
  return broker === null ? record : endedRegistration(broker, record.secret);
}

export function fromOlder(record: OlderRecord): MetadataRecord {
  if (record.kind === "config-changed") {
    const { type, name, changes } = record;
    return isSecurity(type)
      ? { kind: "security-changed", type, name, changes }
      : { kind: "config-changed", type, name, changes };
  }
  if (record.kind !== "broker-registered" || !("unregistered" in record)) return record;
  const { id, secret, epoch } = record;
  return { kind: "broker-unregistered", id, secret, ...(epoch === undefined ? {} : { epoch }) };
}

function isSecurity(type: KeptType): type is SecurityType {
  return (SECURITY_TYPES as readonly string[]).includes(type);
}
