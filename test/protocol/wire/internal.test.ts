/** Structures that are embedded in other byte fields, byte for byte as Apache Kafka writes them. */
import { describe, expect, test } from "vitest";
import { crc32c } from "../../../src/platform/base/crc32c.js";
import {
  ConsumerProtocolAssignment,
  ConsumerProtocolSubscription,
} from "../../../src/protocol/wire/internal/consumer-protocol.js";
import * as consumerGroup from "../../../src/protocol/wire/internal/consumer-group-records.js";
import * as control from "../../../src/protocol/wire/internal/control-records.js";
import { GroupMetadataKey, GroupMetadataValue } from "../../../src/protocol/wire/internal/classic-group-records.js";
import { OffsetCommitKey, OffsetCommitValue } from "../../../src/protocol/wire/internal/offset-commit-records.js";
import {
  CONSUMER_GROUP_KEYS,
  decodeKey,
  decodeVersioned,
  encodeKey,
  encodeVersioned,
  GROUP_METADATA_KEY,
  LEGACY_OFFSET_COMMIT_KEY,
  OFFSET_COMMIT_KEY,
  prefixOf,
  SHARE_GROUP_KEYS,
  SHARE_STATE_KEYS,
  STREAMS_GROUP_KEYS,
  TRANSACTION_LOG_KEY,
} from "../../../src/protocol/wire/internal/version-prefix.js";
import { ProducerSnapshot } from "../../../src/protocol/wire/internal/producer-snapshot.js";
import * as shareGroup from "../../../src/protocol/wire/internal/share-group-records.js";
import * as shareState from "../../../src/protocol/wire/internal/share-state-records.js";
import * as streamsGroup from "../../../src/protocol/wire/internal/streams-group-records.js";
import { TransactionLogKey, TransactionLogValue } from "../../../src/protocol/wire/internal/transaction-log.js";
import { ProtocolError } from "../../../src/protocol/wire/message.js";
import { goldenLines } from "../../golden.js";
import * as kraft from "../../../src/protocol/wire/internal/kraft-metadata.js";
import * as unread from "./unread-records.js";
import { anyMessage, decoded, hex, input, plain, type AnyMessage, type Json } from "./vectors.js";

interface Vector {
  readonly name: string;
  readonly part?: "key" | "value";
  readonly type?: number;
  readonly version: number;
  readonly case: string;
  readonly json: Json;
  readonly hex: string;
}

const NEWER_TYPES: { readonly [name: string]: number } = {
  ShareGroupMemberMetadata: SHARE_GROUP_KEYS.member,
  ShareGroupMetadata: SHARE_GROUP_KEYS.group,
  ShareGroupTargetAssignmentMetadata: SHARE_GROUP_KEYS.targetEpoch,
  ShareGroupTargetAssignmentMember: SHARE_GROUP_KEYS.target,
  ShareGroupCurrentMemberAssignment: SHARE_GROUP_KEYS.current,
  ShareGroupStatePartitionMetadata: SHARE_GROUP_KEYS.statePartitions,
  StreamsGroupMetadata: STREAMS_GROUP_KEYS.group,
  StreamsGroupMemberMetadata: STREAMS_GROUP_KEYS.member,
  StreamsGroupTargetAssignmentMetadata: STREAMS_GROUP_KEYS.targetEpoch,
  StreamsGroupTargetAssignmentMember: STREAMS_GROUP_KEYS.target,
  StreamsGroupCurrentMemberAssignment: STREAMS_GROUP_KEYS.current,
  StreamsGroupTopology: STREAMS_GROUP_KEYS.topology,
  ShareSnapshot: SHARE_STATE_KEYS.snapshot,
  ShareUpdate: SHARE_STATE_KEYS.update,
};
const newer = (part: "Key" | "Value") =>
  Object.entries({ ...shareGroup, ...shareState, ...streamsGroup })
    .filter(([name]) => name.endsWith(part))
    .map(([name, message]) => ({
      name,
      message: anyMessage(message),
      type: NEWER_TYPES[name.replace(part, "")] ?? -1,
    }));

const KEYS: { readonly [name: string]: { readonly message: AnyMessage; readonly type: number } } = {
  ...Object.fromEntries(newer("Key").map((one) => [one.name, one])),
  OffsetCommitKey: { message: anyMessage(OffsetCommitKey), type: OFFSET_COMMIT_KEY },
  LegacyOffsetCommitKey: { message: anyMessage(OffsetCommitKey), type: LEGACY_OFFSET_COMMIT_KEY },
  GroupMetadataKey: { message: anyMessage(GroupMetadataKey), type: GROUP_METADATA_KEY },
  TransactionLogKey: { message: anyMessage(TransactionLogKey), type: TRANSACTION_LOG_KEY },
  ConsumerGroupMetadataKey: {
    message: anyMessage(consumerGroup.ConsumerGroupMetadataKey),
    type: CONSUMER_GROUP_KEYS.group,
  },
  ConsumerGroupPartitionMetadataKey: {
    message: anyMessage(consumerGroup.ConsumerGroupPartitionMetadataKey),
    type: CONSUMER_GROUP_KEYS.partitionMetadata,
  },
  ConsumerGroupMemberMetadataKey: {
    message: anyMessage(consumerGroup.ConsumerGroupMemberMetadataKey),
    type: CONSUMER_GROUP_KEYS.member,
  },
  ConsumerGroupTargetAssignmentMetadataKey: {
    message: anyMessage(consumerGroup.ConsumerGroupTargetAssignmentMetadataKey),
    type: CONSUMER_GROUP_KEYS.targetEpoch,
  },
  ConsumerGroupTargetAssignmentMemberKey: {
    message: anyMessage(consumerGroup.ConsumerGroupTargetAssignmentMemberKey),
    type: CONSUMER_GROUP_KEYS.target,
  },
  ConsumerGroupCurrentMemberAssignmentKey: {
    message: anyMessage(consumerGroup.ConsumerGroupCurrentMemberAssignmentKey),
    type: CONSUMER_GROUP_KEYS.current,
  },
  ConsumerGroupRegularExpressionKey: {
    message: anyMessage(consumerGroup.ConsumerGroupRegularExpressionKey),
    type: CONSUMER_GROUP_KEYS.regularExpression,
  },
};

const VERSIONED: { readonly [name: string]: AnyMessage } = {
  ...Object.fromEntries(newer("Value").map((one) => [one.name, one.message])),
  OffsetCommitValue: anyMessage(OffsetCommitValue),
  LegacyOffsetCommitValue: anyMessage(OffsetCommitValue),
  GroupMetadataValue: anyMessage(GroupMetadataValue),
  ConsumerGroupMetadataValue: anyMessage(consumerGroup.ConsumerGroupMetadataValue),
  ConsumerGroupPartitionMetadataValue: anyMessage(unread.ConsumerGroupPartitionMetadataValue),
  ConsumerGroupMemberMetadataValue: anyMessage(consumerGroup.ConsumerGroupMemberMetadataValue),
  ConsumerGroupTargetAssignmentMetadataValue: anyMessage(consumerGroup.ConsumerGroupTargetAssignmentMetadataValue),
  ConsumerGroupTargetAssignmentMemberValue: anyMessage(consumerGroup.ConsumerGroupTargetAssignmentMemberValue),
  ConsumerGroupCurrentMemberAssignmentValue: anyMessage(consumerGroup.ConsumerGroupCurrentMemberAssignmentValue),
  ConsumerGroupRegularExpressionValue: anyMessage(consumerGroup.ConsumerGroupRegularExpressionValue),
  TransactionLogValue: anyMessage(TransactionLogValue),
  ConsumerProtocolSubscription: anyMessage(ConsumerProtocolSubscription),
  ConsumerProtocolAssignment: anyMessage(ConsumerProtocolAssignment),
  ProducerSnapshot: anyMessage(ProducerSnapshot),
  EndTxnMarker: anyMessage(control.EndTxnMarker),
  ControlRecordTypeSchema: anyMessage(control.ControlRecordTypeSchema),
};

/** These records carry their version as a field, so they have no version prefix. */
const BARE: { readonly [name: string]: AnyMessage } = {
  LeaderChangeMessage: anyMessage(unread.LeaderChangeMessage),
  SnapshotHeaderRecord: anyMessage(unread.SnapshotHeaderRecord),
  SnapshotFooterRecord: anyMessage(unread.SnapshotFooterRecord),
  KRaftVersionRecord: anyMessage(unread.KRaftVersionRecord),
  VotersRecord: anyMessage(kraft.VotersRecord),
};

interface Codec {
  readonly message: AnyMessage;
  decode(bytes: Uint8Array): unknown;
  encode(value: unknown): Uint8Array;
}

function codecOf(name: string, version: number): Codec | null {
  const key = KEYS[name];
  if (key !== undefined)
    return {
      message: key.message,
      decode: (bytes) => decodeKey(key.message, bytes),
      encode: (value) => encodeKey(key.message, key.type, value),
    };
  const versioned = VERSIONED[name];
  if (versioned !== undefined)
    return {
      message: versioned,
      decode: (bytes) => decodeVersioned(versioned, bytes, "refuse"),
      encode: (value) => encodeVersioned(versioned, version, value),
    };
  const bare = BARE[name];
  return bare === undefined
    ? null
    : {
        message: bare,
        decode: (bytes) => bare.decode(bytes, version),
        encode: (value) => bare.toBytes(value, version),
      };
}

describe.each([
  "consumer-offsets",
  "transaction-state",
  "share-group-state",
  "consumer-protocol",
  "control-records",
  "version-prefixed",
  "producer-snapshot",
])("%s", (file) => {
  const vectors = goldenLines<Vector>(`internal/${file}.ndjson`);
  const ours = vectors.filter((one) => codecOf(one.name, one.version)?.message.speaks(one.version) === true);

  test.each([...new Set(ours.map((one) => one.name))])("%s", (name) => {
    for (const one of ours.filter((vector) => vector.name === name)) {
      const codec = codecOf(name, one.version);
      if (codec === null) continue;
      const bytes = Buffer.from(one.hex, "hex");
      const value = codec.decode(bytes);
      expect(plain(value), one.case).toEqual(plain(decoded(codec.message.fields, one.json)));
      if (one.case === "unknown-tags") continue;
      expect(hex(codec.encode(value)), `${one.case}, written again`).toBe(one.hex);
      expect(hex(codec.encode(input(codec.message.fields, one.json))), `${one.case}, from JSON alone`).toBe(one.hex);
    }
  });

  test("every prefix is rejected", () => {
    for (const one of ours) {
      const bytes = Buffer.from(one.hex, "hex");
      for (let end = 0; end < bytes.length; end++)
        expect(() => codecOf(one.name, one.version)?.decode(bytes.subarray(0, end))).toThrow(ProtocolError);
    }
  });
});

test("every key of __consumer_offsets is known by its type", () => {
  const keys = goldenLines<Vector>("internal/consumer-offsets.ndjson").filter((one) => one.part === "key");
  expect(keys.length).toBeGreaterThan(0);
  for (const one of keys) expect(prefixOf(Buffer.from(one.hex, "hex")), one.name).toBe(KEYS[one.name]?.type);
});

test("record keys and values match the bytes that Kafka's coordinators write", () => {
  interface Written {
    readonly name: string;
    readonly keyRecord: string;
    readonly key: Json;
    readonly keyHex: string;
    readonly valueVersion: number | null;
    readonly value: Json | null;
    readonly valueHex: string | null;
  }
  const written = goldenLines<Written>("internal/as-written.ndjson").filter((one) => one.keyRecord in KEYS);
  expect(written.length).toBeGreaterThan(0);
  for (const one of written) {
    const key = codecOf(one.keyRecord, 0);
    expect(hex(key?.encode(input(key.message.fields, one.key)) ?? new Uint8Array()), one.name).toBe(one.keyHex);
    if (one.value === null || one.valueVersion === null) continue;
    const value = codecOf(one.keyRecord.replace("Key", "Value"), one.valueVersion);
    expect(hex(value?.encode(input(value.message.fields, one.value)) ?? new Uint8Array()), one.name).toBe(one.valueHex);
  }
});

test("control record keys of every type decode from and encode to Kafka's bytes", () => {
  for (const one of goldenLines<Vector>("internal/control-records.ndjson").filter((vector) =>
    vector.name.startsWith("ControlRecordKey."),
  )) {
    const { type } = decodeVersioned(control.ControlRecordTypeSchema, Buffer.from(one.hex, "hex"), "refuse");
    expect(type).toBe(one.json["type"]);
    expect(hex(encodeVersioned(control.ControlRecordTypeSchema, 0, { type }))).toBe(one.hex);
  }
});

test("a producer snapshot's checksum covers what follows it", () => {
  for (const one of goldenLines<Vector>("internal/producer-snapshot.ndjson")) {
    const bytes = Buffer.from(one.hex, "hex");
    expect(crc32c(bytes.subarray(6))).toBe(decodeVersioned(ProducerSnapshot, bytes, "refuse").crc);
  }
});

test("a newer subscription version is read as the latest known, but rejected in strict mode", () => {
  const newest = encodeVersioned(ConsumerProtocolSubscription, 3, { topics: ["a"], rackId: "r" });
  const newer = Buffer.concat([newest, Buffer.of(1, 2, 3)]);
  newer.writeInt16BE(4, 0);
  expect(decodeVersioned(ConsumerProtocolSubscription, newer, "read-last")).toMatchObject({
    topics: ["a"],
    rackId: "r",
  });
  expect(() => decodeVersioned(ConsumerProtocolSubscription, newer, "refuse")).toThrow(ProtocolError);
  newer.writeInt16BE(-1, 0);
  expect(() => decodeVersioned(ConsumerProtocolSubscription, newer, "read-last")).toThrow(ProtocolError);
});
