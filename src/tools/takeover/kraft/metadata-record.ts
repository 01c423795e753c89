/**
 * Decodes the records of Kafka's metadata log. A value is three unsigned varints (frame, type, version), then fields.
 */
import { CONTROL_TYPES } from "../../../protocol/records/control-records.js";
import type { RecordView } from "../../../protocol/records/record-reader.js";
import * as kraft from "../../../protocol/wire/internal/kraft-metadata.js";
import { type Infer, Reader } from "../../../protocol/wire/message.js";
import { corruptMetadata, unknownRecord, UnreadableMetadata, USE_COPY } from "./errors.js";

const FRAME = 1;

const READ = {
  "register-broker": [0, kraft.RegisterBrokerRecord],
  "unregister-broker": [1, kraft.UnregisterBrokerRecord],
  topic: [2, kraft.TopicRecord],
  partition: [3, kraft.PartitionRecord],
  config: [4, kraft.ConfigRecord],
  "partition-change": [5, kraft.PartitionChangeRecord],
  "remove-topic": [9, kraft.RemoveTopicRecord],
  token: [10, kraft.DelegationTokenRecord],
  credential: [11, kraft.UserScramCredentialRecord],
  feature: [12, kraft.FeatureLevelRecord],
  quota: [14, kraft.ClientQuotaRecord],
  "producer-ids": [15, kraft.ProducerIdsRecord],
  acl: [18, kraft.AccessControlEntryRecord],
  "remove-acl": [19, kraft.RemoveAccessControlEntryRecord],
  migration: [21, kraft.ZkMigrationStateRecord],
  "remove-credential": [22, kraft.RemoveUserScramCredentialRecord],
  "remove-token": [26, kraft.RemoveDelegationTokenRecord],
  "clear-elr": [28, kraft.ClearElrRecord],
} as const;
type Kind = keyof typeof READ;

// `kind` is a key of `READ`, so the cast is safe.
const KINDS: ReadonlyMap<number, Kind> = new Map(Object.entries(READ).map(([kind, [type]]) => [type, kind as Kind]));

type Plain = "begin" | "end" | "abort" | "skipped";

/** Record types whose fields are not needed, with their latest versions. Nodes register again after the takeover. */
const UNREAD: ReadonlyMap<number, readonly [kind: Plain, lastVersion: number]> = new Map([
  [7, ["skipped", 0]], // FenceBroker
  [8, ["skipped", 0]], // UnfenceBroker
  [17, ["skipped", 3]], // BrokerRegistrationChange
  [20, ["skipped", 0]], // NoOp
  [23, ["begin", 0]],
  [24, ["end", 0]],
  [25, ["abort", 0]],
  [27, ["skipped", 0]], // RegisterController
  [29, ["skipped", 0]], // UnregisterController
] as const);

export type Fields<K extends Kind> = Infer<(typeof READ)[K][1]>;
export type Change = { [K in Kind]: { readonly kind: K } & Fields<K> }[Kind];
export type KraftRecord = Change | { [K in Plain]: { readonly kind: K } }[Plain];

/** Byte fields are views of `value`. @throws UnreadableMetadata, ProtocolError */
export function decodeRecord(value: Uint8Array | null): KraftRecord {
  if (value === null) throw corruptMetadata("a record has no value");
  const reader = new Reader(value);
  const frame = reader.uvarint();
  if (frame === 0)
    throw new UnreadableMetadata(
      "old-kraft",
      `was written by the KRaft preview in Kafka 2.8, whose format no later Kafka reads; ${USE_COPY}`,
    );
  if (frame !== FRAME) throw unknownRecord(`a record with frame version ${frame}`);
  const [type, version] = [reader.uvarint(), reader.uvarint()];
  const unread = UNREAD.get(type);
  if (unread !== undefined && version <= unread[1]) return { kind: unread[0] };
  const kind = KINDS.get(type);
  if (kind === undefined || !READ[kind][1].speaks(version))
    throw unknownRecord(`a record of type ${type} in version ${version}`);
  const fields = READ[kind][1].read(reader, version);
  if (reader.remaining > 0) throw corruptMetadata(`a record of type ${type} is longer than its fields`);
  return { kind, ...fields } as Change; // the fields are those of this kind
}

export type KraftVoters = Infer<typeof kraft.VotersRecord>["voters"];

export type KraftControl =
  | { readonly kind: "kraft-voters"; readonly voters: KraftVoters }
  | { readonly kind: "leader-change" | "snapshot-header" | "snapshot-footer" | "kraft-version" };

/** @throws UnreadableMetadata, ProtocolError */
export function decodeControl({ key, value }: Pick<RecordView, "key" | "value">): KraftControl {
  if (key === null || value === null) throw corruptMetadata("a control record is incomplete");
  const reader = new Reader(key);
  reader.int16(); // the key's version
  const type = reader.int16();
  const kind = CONTROL_TYPES[type];
  if (kind === undefined || kind === "abort" || kind === "commit")
    throw unknownRecord(`a control record of type ${type}`);
  if (kind !== "kraft-voters") return { kind };
  const version = new Reader(value).int16();
  if (!kraft.VotersRecord.speaks(version)) throw unknownRecord(`a voters record in version ${version}`);
  return { kind, voters: kraft.VotersRecord.decode(value, version).voters };
}
