import { describe, expect, test } from "vitest";
import { codeOf, ALLOWED_ERRORS, type TransactionApi } from "../../../../src/broker/server/api/transaction-errors.js";
import { ourErrors, possibleErrors } from "../../../../src/protocol/wire/allowed-errors-per-api.js";
import { APIS, type ApiName } from "../../../../src/protocol/wire/supported-apis.js";
import { errorCode, errorName } from "../../../../src/protocol/wire/errors.js";
import type { AnyField, Fields } from "../../../../src/protocol/wire/field-declaration-dsl.js";
import { canFilter } from "../../../../src/testing/kit/wire/resource-field-paths.js";
import { IDS, produce, rig } from "./rig.js";

const versionsOf = ([first, last]: readonly [number, number]) =>
  Array.from({ length: last - first + 1 }, (_, i) => first + i);

/** A message in which every list has two entries: the topics or groups "orders" and "other", the partitions 0 and 1. */
function sample(fields: Fields, version: number, i = 0): never {
  const known = Object.entries(fields).filter(
    ([, { since, until, tag }]) => version >= since && version <= until && tag === null,
  );
  return Object.fromEntries(known.map(([name, field]) => [name, valueOf(name, field, version, i)])) as never;
}

function valueOf(name: string, { kind }: AnyField, version: number, i: number): unknown {
  if (kind.is === "array") return [0, 1].map((at) => valueOf("partition", kind.of, version, at));
  if (kind.is === "struct") return sample(kind.fields, version, i);
  if (kind.is === "string") return Object.keys(IDS)[i];
  if (kind.is === "int64") return 0n;
  if (kind.is === "uuid") return Object.values(IDS)[i];
  return /^(index|partition|partitionIndex|partitionId)$/.test(name) ? i : { acks: -1, resourceType: 2 }[name];
}

/** Locates each occurrence of the error code by the names and numbers of its enclosing entries. */
function placesOf(value: unknown, code: number, around: readonly string[] = []): string[] {
  if (typeof value !== "object" || value === null || ArrayBuffer.isView(value)) return [];
  const own = Object.entries(value).flatMap(([name, field]) => {
    if (/^(index|partition|partitionIndex|partitionId)$/.test(name)) return [String(field)];
    if (name === "clusterId" || name === "errorMessage") return [];
    return Object.entries(IDS).flatMap((known) => (known.includes(field as string) ? [known[0]] : []));
  });
  const here = [...around, ...new Set(own)];
  return Object.entries(value).flatMap(([name, field]) =>
    /errorCode$/i.test(name) && field === code ? [here.join("/")] : placesOf(field, code, here),
  );
}

describe.each(APIS.map((api) => [api.name, api] as const))("%s", (api, { request, response }) => {
  function strike(version: number, fault: object, code: number) {
    const { wire, line } = rig();
    const active = wire.fail({ api, version, ...fault });
    const sent = line.send(api, version, sample(request.fields, version));
    const forwarded = sent.atBroker();
    if (forwarded !== null) sent.answer(sample(response.fields, version));
    expect(active.struck).toBe(1);
    return { forwarded, places: placesOf(sent.response(), code) };
  }

  test("carries each of its errors in each version, handled or not", () => {
    for (const version of versionsOf(request.versions))
      for (const error of possibleErrors(api, version))
        for (const handled of [false, true]) {
          if (api === "DescribeLogDirs" && version < 3) continue; // these versions cannot carry the error
          if (api === "ApiVersions" && error === "UNSUPPORTED_VERSION" && version > 0) continue; // tested below
          const { forwarded, places } = strike(version, { error, handled }, errorCode(error));
          expect(places, `${error} in version ${version}`).not.toEqual([]);
          const isRead = /^(Fetch|ShareFetch|ShareAcknowledge|Metadata|OffsetFetch|DescribeTopicPartitions)$/.test(api);
          if (!isRead) expect(forwarded !== null, `${error} in version ${version}`).toBe(handled);
        }
  });

  const [kind] = (["partition", "topic"] as const).filter((one) =>
    request.versions.some((version) => canFilter(api, version, one)),
  );
  if (kind === undefined) return;
  test("applies the error only to the matching topic and partition", () => {
    for (const version of versionsOf(request.versions)) {
      if (!canFilter(api, version, "topic")) continue;
      const error =
        possibleErrors(api, version).find((one) => /^UNKNOWN_TOPIC_OR|^TOPIC_AUTH/.test(one)) ?? expect.fail();
      const filter = kind === "partition" ? { topic: "other", partition: 1 } : { topic: "other" };
      const { forwarded, places } = strike(version, { error, ...filter }, errorCode(error));
      expect(forwarded).not.toBeNull();
      const wanted = kind === "partition" ? "other/1" : "other";
      const groups = api === "OffsetFetch" && version >= 8 ? ["orders/", "other/"] : [""];
      expect([...new Set(places)], `version ${version}`).toEqual(groups.map((group) => group + wanted));
    }
  });
});

test("the error table includes every error that the transaction handlers return", () => {
  for (const [name, errors] of Object.entries(ALLOWED_ERRORS)) {
    const api = APIS.find((one) => one.name.toLowerCase() === name.toLowerCase()) ?? expect.fail();
    for (const version of versionsOf(api.request.versions))
      for (const error of errors)
        expect(ourErrors(api.name, version)).toContain(errorName(codeOf(name as TransactionApi, error, version)));
  }
});

test("ApiVersions returns UNSUPPORTED_VERSION in version 0, with the supported versions", () => {
  const { wire, line } = rig();
  wire.fail({ api: "ApiVersions", error: "UNSUPPORTED_VERSION" });
  line.send("ApiVersions", 3);
  expect([line.atClient.readInt16BE(8), line.atClient.readInt32BE(10)]).toEqual([35, 1]);
});

test.each([9, 13])("Produce %i: two faults each fail one partition, and the broker writes the third", (version) => {
  const { wire, line } = rig();
  wire.fail({ api: "Produce", topic: "orders", partition: 0, error: "NOT_LEADER_OR_FOLLOWER" });
  wire.fail({ api: "Produce", topic: "orders", partition: 2, error: "MESSAGE_TOO_LARGE" });
  const sent = line.send("Produce", version, produce([0, 1, 2]));
  expect(sent.atBroker()?.topicData[0]?.partitionData).toEqual([{ index: 1, records: Buffer.from("a batch") }]);
  sent.answer({
    responses: [{ name: "orders", topicId: IDS.orders, partitionResponses: [{ index: 1, baseOffset: 7n }] }],
  });
  expect(sent.response()?.responses.map(({ partitionResponses }) => partitionResponses)).toMatchObject([
    [
      { index: 1, errorCode: 0, baseOffset: 7n },
      { index: 0, errorCode: 6, baseOffset: -1n },
      { index: 2, errorCode: 10, baseOffset: -1n },
    ],
  ]);
  expect(wire.exchanges()).toMatchObject([{ isForwarded: true, isInjected: true }]);
});

test.each([
  ["FindCoordinator", 4, { coordinatorKeys: ["a", "b"] }],
  ["DescribeGroups", 5, { groups: ["a", "b"] }],
  ["DeleteGroups", 2, { groupsNames: ["a", "b"] }],
  ["ConsumerGroupDescribe", 0, { groupIds: ["a", "b"] }],
] as const)(
  "a %s request for two groups fails only for the group that has an injected error",
  (api: ApiName, version, body) => {
    const { wire, line } = rig();
    wire.fail({ api, group: "b", error: "COORDINATOR_NOT_AVAILABLE" });
    const sent = line.send(api, version, body);
    expect(sent.atBroker()).toMatchObject({ [Object.keys(body).join()]: ["a"] });
    sent.answer();
    expect(JSON.stringify(sent.response())).toMatch(/"errorCode":15.*"b"|"b".*"errorCode":15/);
  },
);

test("a group is not a transactional id of the same name", () => {
  const { wire, line } = rig();
  const fault = wire.fail({ api: "FindCoordinator", group: "a", error: "COORDINATOR_NOT_AVAILABLE" });
  line.send("FindCoordinator", 3, { key: "a", keyType: 1 }).answer();
  line.send("FindCoordinator", 4, { coordinatorKeys: ["a"], keyType: 1 }).answer();
  expect(fault.struck).toBe(0);
  expect(line.send("FindCoordinator", 0, { key: "a" }).response()?.errorCode).toBe(15);
});

test("OffsetFetch reports a group error at the group level, where clients expect it", () => {
  const { wire, line } = rig();
  wire.fail({ api: "OffsetFetch", group: "g", error: "NOT_COORDINATOR" });
  const old = line.send("OffsetFetch", 7, { groupId: "g", topics: null });
  old.answer();
  const batched = line.send("OffsetFetch", 9, { groups: [{ groupId: "g", topics: null }] });
  batched.answer({ groups: [{ groupId: "g" }] });
  expect([old.response()?.errorCode, batched.response()?.groups[0]?.errorCode]).toEqual([16, 16]);
});

test("Metadata for all topics keeps its brokers, and a leaderless partition keeps its replicas", () => {
  const { wire, line } = rig();
  wire.fail({ api: "Metadata", topic: "orders", partition: 0, error: "LEADER_NOT_AVAILABLE" });
  const sent = line.send("Metadata", 12, { topics: null });
  sent.answer({
    brokers: [{ nodeId: 1 }],
    topics: [{ name: "orders", partitions: [{ leaderId: 1, replicaNodes: [1] }] }],
  });
  expect(sent.response()).toMatchObject({
    brokers: [{ nodeId: 1 }],
    topics: [{ errorCode: 0, partitions: [{ errorCode: 5, leaderId: -1, replicaNodes: [1] }] }],
  });
});

describe.each([11, 16])("Fetch %i", (version) => {
  const named = { topic: "orders", topicId: IDS.orders };
  const full = {
    maxWaitMs: 500,
    sessionEpoch: 0,
    topics: [{ ...named, partitions: [{ partition: 0 }, { partition: 1 }] }],
  };
  const records = (...indexes: number[]) => ({
    sessionId: 77,
    responses: [
      { ...named, partitions: indexes.map((partitionIndex) => ({ partitionIndex, records: Buffer.from("r") })) },
    ],
  });
  const FAULT = { api: "Fetch", topic: "orders", partition: 1, error: "NOT_LEADER_OR_FOLLOWER" };

  test("fails a partition that is listed only in the session, and the broker's session continues", () => {
    const { wire, line } = rig();
    line.send("Fetch", version, full).answer({ sessionId: 77 });
    wire.fail(FAULT);
    const sent = line.send("Fetch", version, { maxWaitMs: 500, sessionId: 77, sessionEpoch: 1 });
    expect(sent.atBroker()).toMatchObject({ sessionId: 77, sessionEpoch: 1, maxWaitMs: 0, forgottenTopicsData: [] });
    sent.answer(records(0));
    expect(sent.response()).toMatchObject({
      errorCode: 0,
      sessionId: 77,
      responses: [
        {
          partitions: [
            { partitionIndex: 0, errorCode: 0, records: Buffer.from("r") },
            { partitionIndex: 1, errorCode: 6 },
          ],
        },
      ],
    });
  });

  test("does not fail a partition that has left the session", () => {
    const { wire, line } = rig();
    line.send("Fetch", version, full).answer({ sessionId: 77 });
    const forgottenTopicsData = [{ ...named, partitions: [1] }];
    line.send("Fetch", version, { sessionId: 77, sessionEpoch: 1, forgottenTopicsData }).answer({ sessionId: 77 });
    const fault = wire.fail(FAULT);
    line.send("Fetch", version, { sessionId: 77, sessionEpoch: 2 }).answer({ sessionId: 77 });
    expect(fault.struck).toBe(0);
  });

  test("that was pending when the fault was added returns the error and no records", () => {
    const { wire, line } = rig();
    const sent = line.send("Fetch", version, full);
    wire.fail(FAULT);
    sent.answer(records(1));
    expect(sent.response()?.responses[0]?.partitions).toMatchObject([{ errorCode: 6, records: Buffer.alloc(0) }]);
  });
});
