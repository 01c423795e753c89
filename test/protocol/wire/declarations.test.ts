/**
 * Our message declarations match Kafka's in fields, order, types, versions, nullability, defaults, tags and
 * ignorability.
 */
import { describe, expect, test } from "vitest";
import { ADVERTISED, APIS } from "../../../src/protocol/wire/supported-apis.js";
import { OWN_TAGS, type AnyField, type Fields } from "../../../src/protocol/wire/field-declaration-dsl.js";
import {
  ConsumerProtocolAssignment,
  ConsumerProtocolSubscription,
} from "../../../src/protocol/wire/internal/consumer-protocol.js";
import * as consumerGroup from "../../../src/protocol/wire/internal/consumer-group-records.js";
import * as control from "../../../src/protocol/wire/internal/control-records.js";
import { GroupMetadataKey, GroupMetadataValue } from "../../../src/protocol/wire/internal/classic-group-records.js";
import { OffsetCommitKey, OffsetCommitValue } from "../../../src/protocol/wire/internal/offset-commit-records.js";
import { ProducerSnapshot } from "../../../src/protocol/wire/internal/producer-snapshot.js";
import * as shareGroup from "../../../src/protocol/wire/internal/share-group-records.js";
import * as shareState from "../../../src/protocol/wire/internal/share-state-records.js";
import * as streamsGroup from "../../../src/protocol/wire/internal/streams-group-records.js";
import { TransactionLogKey, TransactionLogValue } from "../../../src/protocol/wire/internal/transaction-log.js";
import { NO_UUID } from "../../../src/platform/base/branded-id-types.js";
import { goldenJson, kafkaDeclarations } from "../../golden.js";
import * as kraft from "../../../src/protocol/wire/internal/kraft-metadata.js";
import * as unread from "./unread-records.js";
import { anyMessage, plain, type AnyMessage } from "./vectors.js";

interface KafkaField {
  readonly name: string;
  readonly type: string;
  readonly versions?: string;
  readonly nullableVersions?: string;
  readonly taggedVersions?: string;
  readonly tag?: number;
  readonly default?: unknown;
  readonly ignorable?: boolean;
  readonly fields?: readonly KafkaField[];
}

interface KafkaMessage {
  readonly name: string;
  readonly apiKey?: number;
  readonly type: string;
  readonly validVersions: string;
  readonly flexibleVersions: string;
  readonly fields: readonly KafkaField[];
  readonly commonStructs?: readonly { readonly name: string; readonly fields: readonly KafkaField[] }[];
}

interface Range {
  readonly first: number;
  readonly last: number;
}

const NEVER: Range = { first: Infinity, last: -Infinity };

function range(text: string | undefined): Range {
  if (text === undefined || text === "none") return NEVER;
  if (text.endsWith("+")) return { first: Number(text.slice(0, -1)), last: Infinity };
  const [first, last] = text.split("-").map(Number);
  return { first: first ?? 0, last: last ?? first ?? 0 };
}

function both(a: Range, b: Range): Range {
  const first = Math.max(a.first, b.first);
  const last = Math.min(a.last, b.last);
  return first <= last ? { first, last } : NEVER;
}

/**
 * A normalized field description for comparing both declarations, restricted to the versions of the message and the
 * parent fields.
 */
interface Said {
  readonly name: string;
  readonly type: string;
  readonly versions: Range;
  readonly nulls: Range;
  readonly tag: number | null;
  readonly tagged: Range;
  readonly fallback: unknown;
  // null if the field exists in all versions of its parent, where ignorability is irrelevant
  readonly ignorable: boolean | null;
  readonly members: readonly Said[] | null;
}

function kafkaSays(
  fields: readonly KafkaField[],
  within: Range,
  structs: ReadonlyMap<string, readonly KafkaField[]>,
): readonly Said[] {
  return fields.flatMap((field) => {
    const versions = both(range(field.versions ?? field.taggedVersions), within);
    if (versions === NEVER) return [];
    const struct = field.type.replace("[]", "");
    const inner = /^[A-Z]/.test(struct) ? (field.fields ?? structs.get(struct) ?? []) : null;
    return [
      {
        name: field.name.charAt(0).toLowerCase() + field.name.slice(1),
        type: field.type.replace(/[A-Z]\w*/, "struct"),
        versions,
        nulls: both(range(field.nullableVersions), versions),
        tag: field.tag ?? null,
        tagged: both(range(field.taggedVersions), versions),
        fallback: kafkaDefault(field),
        ignorable: sameRange(versions, within) ? null : field.ignorable === true,
        members: inner === null ? null : kafkaSays(inner, versions, structs),
      },
    ];
  });
}

function kafkaDefault(field: KafkaField): unknown {
  const given = field.default === undefined || field.default === null ? null : String(field.default);
  if (given === "null") return null;
  if (field.type.startsWith("[]")) return [];
  if (/^[A-Z]/.test(field.type)) return "struct";
  switch (field.type) {
    case "string":
      return given ?? "";
    case "bool":
      return given === "true";
    case "int64":
      return BigInt(given ?? 0);
    case "uuid":
      return NO_UUID;
    case "bytes":
    case "records":
      return { bytes: "" };
    default:
      return Number(given ?? 0);
  }
}

function weSay(fields: Fields, within: Range): readonly Said[] {
  const kafkas = Object.entries(fields).filter(([, field]) => (field.tag ?? 0) < OWN_TAGS);
  return kafkas.map(([name, field]) => {
    const versions = both({ first: field.since, last: field.until }, within);
    const element = field.kind.is === "array" ? field.kind.of : field;
    return {
      name,
      type: typeName(field),
      versions,
      nulls: both({ first: field.nullSince, last: Infinity }, versions),
      tag: field.tag,
      tagged: both({ first: field.taggedSince, last: Infinity }, versions),
      fallback: field.kind.is === "struct" && field.fallback !== null ? "struct" : plain(field.fallback),
      ignorable: sameRange(versions, within) ? null : field.ignorable,
      members: element.kind.is === "struct" ? weSay(element.kind.fields, versions) : null,
    };
  });
}

function typeName(field: AnyField): string {
  return field.kind.is === "array" ? `[]${typeName(field.kind.of)}` : field.kind.is;
}

function sameRange(a: Range, b: Range): boolean {
  return a.first === b.first && a.last === b.last;
}

function compare(ours: AnyMessage, kafka: KafkaMessage): void {
  const valid = { first: ours.versions[0], last: ours.versions[1] };
  const structs = new Map((kafka.commonStructs ?? []).map((one) => [one.name, one.fields]));
  const flexible = { first: ours.flexibleSince ?? Infinity, last: Infinity };
  expect(both(flexible, valid)).toEqual(both(range(kafka.flexibleVersions), valid));
  expect(weSay(ours.fields, valid)).toEqual(kafkaSays(kafka.fields, valid, structs));
}

const { messages } = kafkaDeclarations<{ readonly messages: readonly KafkaMessage[] }>("messages.json");

describe("messages", () => {
  test.each(
    APIS.flatMap((api) => [
      { name: `${api.name}Request`, message: anyMessage(api.request) },
      { name: `${api.name}Response`, message: anyMessage(api.response) },
    ]),
  )("$name", ({ name, message }) => {
    const kafka = messages.find((one) => one.name === name);
    expect(kafka?.apiKey).toBe(message.key);
    expect(kafka?.type).toBe(message.type);
    if (kafka !== undefined) compare(message, kafka);
  });

  test("are in order of their keys, each key once", () => {
    const keys = APIS.map((api) => api.request.key);
    expect(keys).toEqual([...new Set(keys)].sort((a, b) => a - b));
  });

  test("each advertised range starts at Kafka's oldest version, and does not exceed its newest", () => {
    interface Answer {
      readonly broker: {
        readonly answer: {
          readonly apiKeys: readonly {
            readonly apiKey: number;
            readonly minVersion: number;
            readonly maxVersion: number;
          }[];
        };
      };
    }
    const kafka = new Map(
      goldenJson<Answer>("api-versions.json").broker.answer.apiKeys.map((one) => [
        one.apiKey,
        [one.minVersion, one.maxVersion],
      ]),
    );
    for (const key of [71, 72]) kafka.set(key, [0, 0]); // Kafka has client metrics only with a plugin that receives them
    for (const { key, min, max } of ADVERTISED) {
      const [oldest, newest = -1] = kafka.get(key) ?? [];
      expect(min, `API ${key}`).toBe(oldest);
      expect(max, `API ${key}`).toBeLessThanOrEqual(newest);
    }
  });
});

describe("records of internal topics", () => {
  const { groups } = kafkaDeclarations<{ readonly groups: { readonly [name: string]: readonly KafkaMessage[] } }>(
    "internal-records.json",
  );
  const all = Object.values(groups).flat();
  const ours = {
    ConsumerProtocolAssignment,
    ConsumerProtocolSubscription,
    GroupMetadataKey,
    GroupMetadataValue,
    OffsetCommitKey,
    OffsetCommitValue,
    ProducerSnapshot,
    TransactionLogKey,
    TransactionLogValue,
    ...consumerGroup,
    ...shareGroup,
    ...shareState,
    ...streamsGroup,
    ...control,
    ...kraft,
    ...unread,
  };
  test.each(Object.entries(ours).map(([name, message]) => ({ name, message: anyMessage(message) })))(
    "$name",
    ({ name, message }) => {
      const kafka = all.find((one) => one.name === name);
      expect(kafka).toBeDefined();
      if (kafka === undefined) return;
      expect(message.versions[0]).toBe(range(kafka.validVersions).first);
      expect(message.versions[1]).toBeLessThanOrEqual(range(kafka.validVersions).last);
      compare(message, kafka);
    },
  );
});
