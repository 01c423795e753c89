/**
 * The permissions that each API checks, and its response to an unauthorized client. The operations, error codes and
 * error fields match Apache Kafka 4.3.
 */
import { describe, expect, test } from "vitest";
import { MemoryBudget } from "../../../src/platform/world/memory-budget.js";
import { TimeSlices } from "../../../src/platform/world/time-slices.js";
import { epoch, nodeId, NO_UUID, uuid } from "../../../src/platform/base/branded-id-types.js";
import { ALLOW_ALL, type Authorizer } from "../../../src/broker/server/authorizer.js";
import { FetchSessions } from "../../../src/broker/server/fetch/sessions.js";
import { noQuotas } from "../../../src/broker/server/quotas/client-quotas.js";
import type { BrokerServices } from "../../../src/broker/server/api-handler-dependencies.js";
import { HANDLERS } from "../../../src/broker/server/handler-table.js";
import { ClusterImage } from "../../../src/controller/metadata/image-implementation.js";
import type { MetadataRecord } from "../../../src/controller/metadata/records.js";
import { replay } from "../../../src/controller/metadata/replay.js";
import { APIS } from "../../../src/protocol/wire/supported-apis.js";
import { errorName, type ErrorName } from "../../../src/protocol/wire/errors.js";
import { joined } from "../../../src/protocol/wire/message.js";
import type { FetchItem, ProduceItem } from "../../../src/broker/replication/request-types.js";
import { NO_AUDIT, requestContext } from "./request-context.js";

const T = uuid("topic0000000000000000w");
const OTHER = uuid("other0000000000000000w");

function topic(topicId: typeof T, name: string): readonly MetadataRecord[] {
  const row = {
    replicas: [nodeId(1)],
    directories: [uuid("disk000000000000000000")],
    isr: [nodeId(1)],
    elr: [],
    lastKnownElr: [],
    leader: nodeId(1),
    leaderEpoch: epoch(0),
    partitionEpoch: 0,
    recovering: false,
  };
  return [
    { kind: "topic-made", topicId, name },
    { kind: "partitions-made", topicId, first: 0, rows: [row] },
  ];
}

const image = replay(
  ClusterImage.empty,
  [{ kind: "feature-level", level: 2 }, ...topic(T, "t"), ...topic(OTHER, "other")],
  1n,
);

/** A permission, written as "operation type name". The name "*" matches any resource. */
type Right = string;

class Rights implements Authorizer {
  constructor(readonly given: readonly Right[]) {}

  allows(_who: unknown, operation: string, type: string, name: string): boolean {
    return this.given.includes(`${operation} ${type} ${name}`);
  }

  allowsAny(_who: unknown, operation: string, type: string): boolean {
    return this.given.some((right) => right.startsWith(`${operation} ${type} `));
  }
}

const PRODUCER = {
  producerId: 1n,
  producerEpoch: 2,
  lastSequence: 3,
  lastTimestampMs: 4,
  coordinatorEpoch: 5,
  openSince: null,
};

/**
 * Mock services on which every call succeeds. `reached` records the actions performed and the commands sent to the
 * controller.
 */
function servicesOf(reached: string[]): BrokerServices {
  const done = { error: "NONE", message: null };
  const reach = ({ ref }: ProduceItem | FetchItem) => {
    reached.push("topic" in ref ? ref.topic : (image.topicById(ref.topicId)?.name ?? ""));
  };
  const partition = {
    highWatermark: 5,
    lastStable: 5,
    logStart: 0,
    diverging: null,
    currentLeader: null,
    aborted: null,
  };
  const position = { timestamp: -1n, offset: 0n, epoch: 0, end: 0n, lowWatermark: 0n };
  const ofPartition = ({ topic = "" }: { readonly topic?: string }) => {
    reached.push(topic);
    return { ...done, ...position };
  };
  const world = {
    clock: { nowMs: () => 0, wallMs: () => 0, after: () => ({ cancel: () => undefined }) },
    random: { below: () => 0, bytes: (count: number) => new Uint8Array(count) },
    slices: new TimeSlices({ nowMs: () => 0, yield: () => Promise.resolve() }, () => undefined),
    memoryBudget: new MemoryBudget({ processBytes: 2 ** 32, heapBytes: 2 ** 31 }),
  };
  const named = (command: { readonly [list: string]: readonly object[] | null | undefined }) =>
    [...(command["topics"] ?? []), ...(command["resources"] ?? []), ...(command["partitions"] ?? [])] as readonly {
      readonly name?: string | null;
      readonly topic?: string;
      readonly id?: typeof T | null;
    }[];
  const services = {
    world,
    nodeId: nodeId(1),
    settings: {
      flag: () => true,
      number: () => 1_000,
      text: () => "",
      names: () => [],
      defaults: { given: () => null },
    },
    coordination: {
      image,
      admin: (command: never) => {
        const results = named(command).map(({ name, topic, id }) => {
          const one = name ?? topic ?? (id == null ? "" : (image.topicById(id)?.name ?? ""));
          reached.push(one);
          return { ...done, name: one, partition: 0, partitionCount: 1, replicationFactor: 1, configs: [] };
        });
        return Promise.resolve({ error: null, message: null, results });
      },
      quorum: {
        describe: () => Promise.resolve({ ok: true, leader: 1, term: 1, highWatermark: 1n, voters: [], observers: [] }),
        changeVoters: () => Promise.resolve({ error: null, message: null }),
      },
    },
    replicas: {
      holds: { catchUp: { run: () => Promise.resolve(true) }, whenOpen: () => null, whenVisible: () => null },
      produce(items: readonly ProduceItem[]) {
        items.forEach(reach);
        const outcome = {
          ...done,
          recordErrors: [],
          baseOffset: 7,
          appendTimeMs: -1,
          logStart: 0,
          currentLeader: null,
        };
        return { admitted: null, done: Promise.resolve(items.map(() => outcome)), written: () => true };
      },
      read(items: readonly FetchItem[]) {
        items.forEach(reach);
        const found = { ...done, ...partition, records: null, bytes: 0, heldMs: 0, preferred: null };
        return Promise.resolve({ partitions: items.map(() => found), release: () => undefined });
      },
      listOffset: (which: object) => Promise.resolve(ofPartition(which)),
      deleteRecords: (which: object) => Promise.resolve(ofPartition(which)),
      endOfEpoch: ofPartition,
      endTransaction: (which: object) => Promise.resolve(ofPartition(which).error),
      describeProducers: (which: object) => ({ ...ofPartition(which), ok: true, value: [PRODUCER] }),
      compaction: { states: () => [] },
      held: [],
      replica: () => undefined,
      moves: { futures: () => [], move: (which: object) => Promise.resolve(ofPartition(which)) },
      describeDirectories: () => Promise.resolve([]),
      scrubber: { status: { isEnabled: false, fraction: null, last: null } },
      repairs: { counts: { repaired: 0, failed: 0 } },
    },
    groups: {
      peekOffsets: () => [],
      whenLoaded: () => null,
      find: () => ({ error: "COORDINATOR_NOT_AVAILABLE", message: "" }),
      consumerHeartbeat: (group: string) => {
        reached.push(group);
        return Promise.resolve({ ok: true, memberId: "m", epoch: 1, heartbeatIntervalMs: 1, assignment: null });
      },
      describeConsumer: (group: string) => {
        reached.push(group);
        const member = { memberId: "m", topicNames: ["t"], assigned: [], target: [], protocol: "consumer" };
        return Promise.resolve({ ok: true, value: { state: "Stable", epoch: 1, targetEpoch: 1, members: [member] } });
      },
      commitInTransaction: (_group: string, _member: object, offsets: readonly { readonly topic: string }[]) =>
        Promise.resolve(offsets.map((offset) => ofPartition(offset).error)),
    },
    fetchSessions: new FetchSessions(
      () => 10,
      () => 0.5,
    ),
    authorizer: ALLOW_ALL,
    peers: { linkState: () => "no-peer" },
    reporting: { reports: null },
    transactions: {
      whenLoaded: () => null,
      find: (id: string) => {
        reached.push(id);
        return { error: "NONE", message: "", nodeId: 1, host: "h", port: 1 };
      },
      begin: ({ transactionalId }: { readonly transactionalId: string }) => {
        reached.push(transactionalId);
        return Promise.resolve({ ok: true, producerId: 1n, producerEpoch: 0 });
      },
      addPartitions: ({ transactionalId }: { readonly transactionalId: string }) => {
        reached.push(transactionalId);
        return Promise.resolve("NONE");
      },
      end: ({ transactionalId }: { readonly transactionalId: string }) => {
        reached.push(transactionalId);
        return Promise.resolve({ ok: true, producerId: 1n, producerEpoch: 0 });
      },
      describe: (id: string) => {
        reached.push(id);
        const partitions = [
          { topic: "t", partition: 0 },
          { topic: "other", partition: 0 },
        ];
        const standing = { state: "Ongoing", timeoutMs: 1, startedMs: 1, producerId: 1n, producerEpoch: 0, partitions };
        return Promise.resolve({ ok: true, value: standing });
      },
      collect: (_filter: unknown, create: () => unknown, add: (list: unknown, one: object) => boolean) => {
        const list = create();
        for (const transactionalId of ["x", "y"]) add(list, { transactionalId, producerId: 1n, state: "Ongoing" });
        return Promise.resolve({ ok: true, value: [list] });
      },
    },
    producerIds: { next: () => Promise.resolve({ ok: true, id: 1n }) },
    quotas: noQuotas({ nowMs: () => 0 }),
    audit: NO_AUDIT,
    autoCreation: {
      isEnabled: true,
      isExpected: () => false,
      create: (names: readonly string[]) => reached.push(...names),
    },
  };
  return services as unknown as BrokerServices;
}

interface Answered {
  /** Every error in the response, excluding NONE. */
  readonly errors: readonly ErrorName[];
  readonly reached: readonly string[];
  readonly body: { readonly [field: string]: unknown };
  readonly drop: boolean;
}

async function ask(api: string, version: number, question: object, rights: readonly Right[]): Promise<Answered> {
  const spoken = APIS.find(({ name }) => name === api);
  const handler = HANDLERS.get(spoken?.request.key ?? -1);
  if (spoken === undefined || handler === undefined) throw new Error(`there is no API ${api}`);
  const reached: string[] = [];
  const context = requestContext({ authorizer: new Rights(rights), version });
  const bytes = spoken.request.toBytes(question, version);
  const answer = await handler.handle(servicesOf(reached), bytes, context);
  if (answer.body === null) return { errors: [], reached, body: {}, drop: answer.drop === true };
  const body = spoken.response.decode(joined(spoken.response.encode(answer.body as object, version)), version);
  return { errors: errorsIn(body), reached, body: { ...body }, drop: answer.drop === true };
}

function errorsIn(value: unknown): readonly ErrorName[] {
  if (Array.isArray(value)) return value.flatMap(errorsIn);
  if (typeof value !== "object" || value === null) return [];
  return Object.entries(value).flatMap(([name, one]) =>
    /errorCode$/i.test(name) ? (one === 0 ? [] : [errorName(one as number)]) : errorsIn(one),
  );
}

const isDenial = (error: ErrorName) => error.endsWith("_AUTHORIZATION_FAILED");

const partitions = [{ partitionIndex: 0 }];
const produced = [{ index: 0, records: null }];
const fetched = [{ partition: 0, fetchOffset: 0n, partitionMaxBytes: 1 }];
const txnOffset = { partitionIndex: 0, committedOffset: 1n, committedMetadata: null };
const filter = { resourceTypeFilter: 1, patternTypeFilter: 1, operation: 1, permissionType: 1 };
const rule = { resourceType: 2, resourceName: "t", principal: "User:a", host: "*", operation: 3, permissionType: 3 };
const voter = { voterId: 1, voterDirectoryId: T, listeners: [{ name: "CONTROLLER", host: "h", port: 1 }] };
const TOPIC = "TOPIC_AUTHORIZATION_FAILED";
const GROUP = "GROUP_AUTHORIZATION_FAILED";
const TRANSACTIONAL_ID = "TRANSACTIONAL_ID_AUTHORIZATION_FAILED";
const CLUSTER = "CLUSTER_AUTHORIZATION_FAILED";
const on = (...operations: readonly string[]) => operations.map((operation) => `${operation} cluster kafka-cluster`);

/**
 * Each row has an API, its version, a request, the sufficient sets of permissions, and the errors for a client without
 * permissions.
 */
const TABLE: readonly (readonly [string, number, object, readonly (readonly Right[])[], readonly string[]])[] = [
  ["Produce", 12, { acks: 1, topicData: [{ name: "t", partitionData: produced }] }, [["write topic t"]], [TOPIC]],
  ["Produce", 13, { acks: 1, topicData: [{ topicId: T, partitionData: produced }] }, [["write topic t"]], [TOPIC]],
  [
    "Produce",
    12,
    { acks: 1, transactionalId: "x", topicData: [{ name: "t", partitionData: produced }] },
    [["write transactional-id x", "write topic t"]],
    ["TRANSACTIONAL_ID_AUTHORIZATION_FAILED"],
  ],
  ["Fetch", 12, { topics: [{ topic: "t", partitions: fetched }] }, [["read topic t"]], [TOPIC]],
  ["Fetch", 17, { topics: [{ topicId: T, partitions: fetched }] }, [["read topic t"]], [TOPIC]],
  ["ListOffsets", 7, { replicaId: -1, topics: [{ name: "t", partitions }] }, [["describe topic t"]], [TOPIC]],
  ["Metadata", 12, { topics: [{ name: "t" }] }, [["describe topic t"]], [TOPIC]],
  ["Metadata", 12, { topics: [{ name: null, topicId: T }] }, [["describe topic t"]], [TOPIC]],
  [
    "Metadata",
    12,
    { topics: [{ name: "new" }] },
    [
      ["describe topic new", "create topic new"],
      ["describe topic new", ...on("create")],
    ],
    [TOPIC],
  ],
  ["CreateTopics", 7, { topics: [{ name: "new" }] }, [["create topic new", "describe-configs topic new"]], [TOPIC]],
  ["CreateTopics", 7, { topics: [{ name: "new" }] }, [[...on("create"), "describe-configs topic new"]], [TOPIC]],
  ["DeleteTopics", 5, { topicNames: ["t"] }, [["describe topic t", "delete topic t"], on("delete")], [TOPIC]],
  ["DeleteTopics", 6, { topics: [{ topicId: T }] }, [["describe topic t", "delete topic t"], on("delete")], [TOPIC]],
  ["DeleteRecords", 2, { topics: [{ name: "t", partitions }] }, [["delete topic t"]], [TOPIC]],
  ["InitProducerId", 5, { transactionalId: null }, [on("idempotent-write"), ["write topic any"]], [CLUSTER]],
  [
    "OffsetForLeaderEpoch",
    4,
    { topics: [{ topic: "t", partitions: [{ partition: 0 }] }] },
    [["describe topic t"], on("cluster-action")],
    [TOPIC],
  ],
  ["DescribeAcls", 3, filter, [on("describe")], [CLUSTER]],
  ["CreateAcls", 3, { creations: [rule, rule] }, [on("alter")], [CLUSTER, CLUSTER]],
  ["DeleteAcls", 3, { filters: [filter] }, [on("alter")], [CLUSTER]],
  ...[
    { type: 2, name: "t", needs: (operation: string) => [`${operation} topic t`], denied: TOPIC },
    { type: 32, name: "g", needs: (operation: string) => [`${operation} group g`], denied: GROUP },
    { type: 4, name: "1", needs: (operation: string) => on(operation), denied: CLUSTER },
    { type: 16, name: "m", needs: (operation: string) => on(operation), denied: CLUSTER },
  ].flatMap(({ type, name, needs, denied }) => {
    const question = { resources: [{ resourceType: type, resourceName: name }] };
    return [
      ["DescribeConfigs", 4, question, [needs("describe-configs")], [denied]],
      ["AlterConfigs", 2, question, [needs("alter-configs")], [denied]],
      ["IncrementalAlterConfigs", 1, question, [needs("alter-configs")], [denied]],
    ] as const;
  }),
  ["AlterReplicaLogDirs", 2, { dirs: [{ topics: [{ name: "t", partitions: [0] }] }] }, [on("alter")], [CLUSTER]],
  ["DescribeLogDirs", 4, { topics: null }, [on("describe")], [CLUSTER]],
  ["CreatePartitions", 3, { topics: [{ name: "t", count: 2 }] }, [["alter topic t"]], [TOPIC]],
  ["ElectLeaders", 2, { topicPartitions: [{ topic: "t", partitions: [0] }] }, [on("alter")], [CLUSTER, CLUSTER]],
  ["AlterPartitionReassignments", 1, { topics: [{ name: "t", partitions }] }, [on("alter")], [CLUSTER, CLUSTER]],
  ["ListPartitionReassignments", 0, { topics: null }, [on("describe")], [CLUSTER]],
  ["DescribeClientQuotas", 1, { components: [] }, [on("describe-configs")], [CLUSTER]],
  ["AlterClientQuotas", 1, { entries: [{ entity: [], ops: [] }] }, [on("alter-configs")], [CLUSTER]],
  ["DescribeQuorum", 2, { topics: [{ topicName: "__cluster_metadata", partitions }] }, [on("describe")], [CLUSTER]],
  ["UnregisterBroker", 0, { brokerId: 3 }, [on("alter")], [CLUSTER]],
  ["ListConfigResources", 1, {}, [on("describe-configs")], [CLUSTER]],
  ["DescribeTopicPartitions", 0, { topics: [{ name: "t" }] }, [["describe topic t"]], [TOPIC]],
  ["DescribeProducers", 0, { topics: [{ name: "t", partitionIndexes: [0] }] }, [["read topic t"]], [TOPIC]],
  [
    "WriteTxnMarkers",
    2,
    { markers: [{ transactionResult: true, topics: [{ name: "t", partitionIndexes: [0, 1] }] }] },
    [on("cluster-action"), on("alter")],
    [CLUSTER, CLUSTER],
  ],
  [
    "TxnOffsetCommit",
    5,
    { transactionalId: "x", groupId: "g", producerId: 1n, topics: [{ name: "t", partitions: [txnOffset] }] },
    [["write transactional-id x", "read group g", "read topic t"]],
    ["TRANSACTIONAL_ID_AUTHORIZATION_FAILED"],
  ],
  [
    "ConsumerGroupHeartbeat",
    1,
    {
      groupId: "g",
      memberId: "m",
      rebalanceTimeoutMs: 1,
      subscribedTopicNames: ["t"],
      subscribedTopicRegex: null,
      topicPartitions: [],
    },
    [["read group g", "describe topic t"]],
    ["GROUP_AUTHORIZATION_FAILED"],
  ],
  [
    "ConsumerGroupDescribe",
    1,
    { groupIds: ["g"] },
    [["describe group g", "describe topic t"]],
    ["GROUP_AUTHORIZATION_FAILED"],
  ],
  ["FindCoordinator", 3, { keyType: 1, key: "x" }, [["describe transactional-id x"]], [TRANSACTIONAL_ID]],
  ["FindCoordinator", 6, { keyType: 1, coordinatorKeys: ["x"] }, [["describe transactional-id x"]], [TRANSACTIONAL_ID]],
  ["InitProducerId", 5, { transactionalId: "x" }, [["write transactional-id x"]], [TRANSACTIONAL_ID]],
  [
    "AddPartitionsToTxn",
    3,
    { v3AndBelowTransactionalId: "x", v3AndBelowTopics: [{ name: "t", partitions: [0, 0] }] },
    [["write transactional-id x", "write topic t"]],
    [TRANSACTIONAL_ID, TRANSACTIONAL_ID],
  ],
  [
    "AddPartitionsToTxn",
    5,
    { transactions: [{ transactionalId: "x", topics: [{ name: "t", partitions: [0] }] }] },
    [on("cluster-action")],
    [CLUSTER],
  ],
  [
    "AddOffsetsToTxn",
    4,
    { transactionalId: "x", groupId: "g" },
    [["write transactional-id x", "read group g"]],
    [TRANSACTIONAL_ID],
  ],
  ["DescribeUserScramCredentials", 0, { users: null }, [on("describe")], [CLUSTER]],
  ["AlterUserScramCredentials", 0, { deletions: [{ name: "u", mechanism: 1 }] }, [on("alter")], [CLUSTER]],
  ["EndTxn", 5, { transactionalId: "x" }, [["write transactional-id x"]], [TRANSACTIONAL_ID]],
  ["DescribeTransactions", 0, { transactionalIds: ["x"] }, [["describe transactional-id x"]], [TRANSACTIONAL_ID]],
  ["ListTransactions", 1, {}, [[]], []], // lists only the transactions that the client may describe
  ["AddRaftVoter", 1, voter, [on("alter")], [CLUSTER]],
  ["RemoveRaftVoter", 0, voter, [on("alter")], [CLUSTER]],
];

describe("an unauthorized request has no effect, and gets the authorization error of its resource type", () => {
  const needs = (enough: readonly (readonly Right[])[]) => enough.map((rights) => rights.join(" and ")).join(", or ");
  const named = TABLE.map((row) => [`${row[0]} ${row[1]}: ${needs(row[3])}`, row] as const);
  test.each(named)("%s", async (_, [api, version, question, enough, errors]) => {
    const { errors: told, reached } = await ask(api, version, question, []);
    expect({ told, reached }).toEqual({ told: errors, reached: [] });
    for (const rights of enough) {
      expect((await ask(api, version, question, rights)).errors.filter(isDenial)).toEqual([]);
      for (const one of rights) {
        const less = rights.filter((right) => right !== one);
        expect((await ask(api, version, question, less)).errors.some(isDenial), `without ${one}`).toBe(true);
      }
    }
  });

  test("the table covers every API that names a resource", () => {
    const askedNothing = ["SaslHandshake", "ApiVersions", "SaslAuthenticate", "DescribeCluster"];
    // covered by access-table.cluster.test.ts, against real coordinators
    const inAccessTable = /Share|Streams|Telemetry/;
    const inTestGroups =
      /^(Offset(Commit|Fetch|Delete)|FindCoordinator|(Join|Sync|Leave|List|Describe|Delete)Groups?|Heartbeat)$/;
    const missing = APIS.map(({ name }) => name).filter((name) => !TABLE.some(([api]) => api === name));
    expect(missing.filter((name) => !inTestGroups.test(name) && !inAccessTable.test(name))).toEqual(askedNothing);
  });
});

describe("a partly authorized request", () => {
  test("Produce returns a result per partition, and closes the connection with acks=0", async () => {
    const two = [...produced, { index: 1, records: null }];
    const topicData = ["t", "other", "t2"].map((name) => ({ name, partitionData: two }));
    const rights = ["write topic t", "write topic t2"];
    const { body, reached } = await ask("Produce", 12, { acks: 1, topicData }, rights);
    const told = body["responses"] as readonly {
      readonly name: string;
      readonly partitionResponses: readonly {
        readonly index: number;
        readonly errorCode: number;
        readonly baseOffset: bigint;
      }[];
    }[];
    expect(
      told.map(({ name, partitionResponses }) => [
        name,
        ...partitionResponses.map((one) => [one.index, errorName(one.errorCode), one.baseOffset]),
      ]),
    ).toEqual([
      ["t", [0, "NONE", 7n], [1, "NONE", 7n]],
      ["other", [0, TOPIC, -1n], [1, TOPIC, -1n]],
      ["t2", [0, "NONE", 7n], [1, "NONE", 7n]],
    ]);
    expect(reached).toEqual(["t", "t", "t2", "t2"]);
    expect((await ask("Produce", 12, { acks: 0, topicData }, rights)).drop).toBe(true);
    expect((await ask("Produce", 12, { acks: 0, topicData: topicData.slice(0, 1) }, rights)).drop).toBe(false);
  });

  test("Produce has one entry for a topic that is named twice, as Kafka does", async () => {
    const topicData = ["t", "other", "t"].map((name, i) => ({ name, partitionData: [{ index: i, records: null }] }));
    const { body } = await ask("Produce", 12, { acks: 1, topicData }, ["write topic t"]);
    expect(body["responses"]).toMatchObject([
      {
        name: "t",
        partitionResponses: [
          { index: 0, errorCode: 0 },
          { index: 2, errorCode: 0 },
        ],
      },
      { name: "other", partitionResponses: [{ index: 1, errorCode: 29 }] },
    ]);
  });

  test("Fetch serves the authorized topics", async () => {
    const topics = ["other", "t"].map((topic) => ({ topic, partitions: fetched }));
    const { errors, reached } = await ask("Fetch", 12, { topics }, ["read topic t"]);
    expect({ errors, reached }).toEqual({ errors: [TOPIC], reached: ["t"] });
  });

  test("a request for all topics returns only topics with DESCRIBE permission", async () => {
    const names = async (api: string, version: number, question: object) => {
      const { body } = await ask(api, version, question, ["describe topic t"]);
      return (body["topics"] as readonly { readonly name: string }[]).map(({ name }) => name);
    };
    expect(await names("Metadata", 12, { topics: null })).toEqual(["t"]);
    expect(await names("Metadata", 0, { topics: [] })).toEqual(["t"]);
    expect(await names("DescribeTopicPartitions", 0, { topics: [] })).toEqual(["t"]);
  });

  test("a client without DESCRIBE does not learn whether a topic exists", async () => {
    for (const name of ["t", "none"]) {
      const named = await ask("Metadata", 12, { topics: [{ name }] }, []);
      expect(named.body["topics"]).toMatchObject([{ name, topicId: NO_UUID, errorCode: 29, partitions: [] }]);
      const deleted = await ask("DeleteTopics", 6, { topics: [{ name }] }, ["delete topic t"]);
      expect(deleted.body["responses"]).toMatchObject([{ name, topicId: NO_UUID, errorCode: 29 }]);
    }
    const byId = await ask("DeleteTopics", 6, { topics: [{ topicId: T }, { topicId: OTHER }] }, ["describe topic t"]);
    expect(byId.body["responses"]).toMatchObject([
      { name: "t", topicId: T, errorCode: 29 },
      { name: null, topicId: OTHER, errorCode: 29 },
    ]);
  });

  test("DeleteTopics reports a duplicate by the name or id that the request used", async () => {
    const topics = [{ topicId: T }, { topicId: T }, { name: "other" }, { name: "other" }];
    const { body } = await ask("DeleteTopics", 6, { topics }, []);
    expect(body["responses"]).toMatchObject([
      { name: null, topicId: T, errorCode: 42 },
      { name: "other", topicId: NO_UUID, errorCode: 42 },
    ]);
  });

  test("CreateTopics omits the settings for a client that may not describe them", async () => {
    const { body } = await ask("CreateTopics", 7, { topics: [{ name: "new" }] }, ["create topic new"]);
    expect(body["topics"]).toMatchObject([
      { name: "new", errorCode: 0, topicConfigErrorCode: 29, numPartitions: -1, replicationFactor: -1 },
    ]);
  });
});

describe("transactions", () => {
  test("a partition that is rejected keeps the others out of the transaction", async () => {
    const topics = ["t", "other", "none"].map((name) => ({ name, partitions: [0] }));
    const question = { v3AndBelowTransactionalId: "x", v3AndBelowTopics: topics };
    const rights = ["write transactional-id x", "write topic t", "write topic none"];
    const { errors, reached } = await ask("AddPartitionsToTxn", 3, question, rights);
    expect({ errors, reached }).toEqual({
      errors: ["OPERATION_NOT_ATTEMPTED", TOPIC, "UNKNOWN_TOPIC_OR_PARTITION"],
      reached: [],
    });
  });

  test("are listed by a regular expression", async () => {
    const rights = ["describe transactional-id x", "describe transactional-id y"];
    const matching = async (transactionalIdPattern: string) => {
      const { body, errors } = await ask("ListTransactions", 2, { transactionalIdPattern }, rights);
      return [errors, (body["transactionStates"] as readonly { readonly transactionalId: string }[]).length];
    };
    expect(await matching("[x-z]")).toEqual([[], 2]);
    expect(await matching("y|yy")).toEqual([[], 1]);
    expect(await matching("(")).toEqual([["INVALID_REGULAR_EXPRESSION"], 0]);
  });

  test("are visible only with DESCRIBE permission", async () => {
    const listed = await ask("ListTransactions", 1, {}, ["describe transactional-id y"]);
    expect(listed.body["transactionStates"]).toMatchObject([{ transactionalId: "y" }]);
    const rights = ["describe transactional-id x", "describe topic t"];
    const described = await ask("DescribeTransactions", 0, { transactionalIds: ["x"] }, rights);
    expect(described.body["transactionStates"]).toMatchObject([{ topics: [{ topic: "t", partitions: [0] }] }]);
  });
});

test("DescribeProducers lists each producer, with -1 if it has no open transaction", async () => {
  const topics = [{ name: "t", partitionIndexes: [0] }];
  const { body } = await ask("DescribeProducers", 0, { topics }, ["read topic t"]);
  const { lastTimestampMs, openSince: _, ...told } = PRODUCER;
  const producer = { ...told, lastTimestamp: BigInt(lastTimestampMs), currentTxnStartOffset: -1n };
  expect(body["topics"]).toMatchObject([{ name: "t", partitions: [{ errorCode: 0, activeProducers: [producer] }] }]);
});

test("ListOffsets rejects a special timestamp that its version lacks before it looks up the partition", async () => {
  const refused = async (version: number, timestamp: bigint) => {
    const partition = { partitionIndex: 0, timestamp };
    const topics = [{ name: "t", partitions: [partition] }];
    return (await ask("ListOffsets", version, { replicaId: -1, topics }, ["describe topic t"])).reached.length === 0;
  };
  expect(await Promise.all([-1n, -2n, 0n].map((place) => refused(1, place)))).toEqual([false, false, false]);
  expect(await Promise.all([-3n, -7n].map((place) => refused(6, place)))).toEqual([true, true]);
  expect(await Promise.all([-6n, -7n].map((place) => refused(11, place)))).toEqual([false, true]);
});

test("authorised operations are those that the authorizer allows", async () => {
  const bits = (...codes: readonly number[]) => codes.reduce((sum, code) => sum | (1 << code), 0);
  const rights = ["describe topic t", "read topic t", ...on("describe", "alter-configs")];
  const question = { topics: [{ name: "t" }], includeTopicAuthorizedOperations: true };
  const { body } = await ask("Metadata", 12, question, rights);
  expect(body["topics"]).toMatchObject([{ topicAuthorizedOperations: bits(3, 8) }]);
  const cluster = { includeClusterAuthorizedOperations: true };
  const told = async (given: readonly Right[]) =>
    (await ask("DescribeCluster", 2, cluster, given)).body["clusterAuthorizedOperations"];
  expect([await told(rights), await told(on("alter"))]).toEqual([bits(8, 11), 0]);
});
