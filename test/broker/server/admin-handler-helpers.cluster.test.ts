/**
 * Admin responses of a broker without an authorizer. The error codes, bit fields and messages are those that Apache
 * Kafka 4.3.1 returned for the same requests.
 */
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { startCluster, type Cluster } from "../../../src/node/in-process-cluster.js";
import { NO_UUID, uuid } from "../../../src/platform/base/branded-id-types.js";
import { createTopic } from "../../../src/tools/cluster/topics.js";
import type { KafkaClient } from "../../../src/client/cluster/kafka-client.js";
import { errorName } from "../../../src/protocol/wire/errors.js";
import { MetadataRequest, MetadataResponse } from "../../../src/protocol/wire/messages/03-metadata.js";
import { OffsetCommitRequest, OffsetCommitResponse } from "../../../src/protocol/wire/messages/08-offset-commit.js";
import {
  FindCoordinatorRequest,
  FindCoordinatorResponse,
} from "../../../src/protocol/wire/messages/10-find-coordinator.js";
import {
  DescribeGroupsRequest,
  DescribeGroupsResponse,
} from "../../../src/protocol/wire/messages/15-describe-groups.js";
import { ApiVersionsRequest, ApiVersionsResponse } from "../../../src/protocol/wire/messages/18-api-versions.js";
import { CreateTopicsRequest, CreateTopicsResponse } from "../../../src/protocol/wire/messages/19-create-topics.js";
import {
  InitProducerIdRequest,
  InitProducerIdResponse,
} from "../../../src/protocol/wire/messages/22-init-producer-id.js";
import { DescribeAclsRequest, DescribeAclsResponse } from "../../../src/protocol/wire/messages/29-describe-acls.js";
import { CreateAclsRequest, CreateAclsResponse } from "../../../src/protocol/wire/messages/30-create-acls.js";
import { DeleteAclsRequest, DeleteAclsResponse } from "../../../src/protocol/wire/messages/31-delete-acls.js";
import {
  DescribeConfigsRequest,
  DescribeConfigsResponse,
} from "../../../src/protocol/wire/messages/32-describe-configs.js";
import { AlterConfigsRequest, AlterConfigsResponse } from "../../../src/protocol/wire/messages/33-alter-configs.js";
import {
  CreatePartitionsRequest,
  CreatePartitionsResponse,
} from "../../../src/protocol/wire/messages/37-create-partitions.js";
import { DeleteGroupsRequest, DeleteGroupsResponse } from "../../../src/protocol/wire/messages/42-delete-groups.js";
import { ElectLeadersRequest, ElectLeadersResponse } from "../../../src/protocol/wire/messages/43-elect-leaders.js";
import {
  IncrementalAlterConfigsRequest,
  IncrementalAlterConfigsResponse,
} from "../../../src/protocol/wire/messages/44-incremental-alter-configs.js";
import { OffsetDeleteRequest, OffsetDeleteResponse } from "../../../src/protocol/wire/messages/47-offset-delete.js";
import {
  DescribeClusterRequest,
  DescribeClusterResponse,
} from "../../../src/protocol/wire/messages/60-describe-cluster.js";
import {
  ListConfigResourcesRequest,
  ListConfigResourcesResponse,
} from "../../../src/protocol/wire/messages/74-list-config-resources.js";
import {
  DescribeTopicPartitionsRequest,
  DescribeTopicPartitionsResponse,
} from "../../../src/protocol/wire/messages/75-describe-topic-partitions.js";
import { withClient } from "./client.js";

const NOT_ASKED = -2147483648;
const OPERATIONS = { topic: 3576, group: 3400, cluster: 8096 };

let cluster: Cluster;
beforeAll(async () => {
  cluster = await startCluster({ nodes: 1, settings: { "offsets.topic.num.partitions": "1" } });
  await ask((client) => createTopic(client, "t", { partitions: 1, replicas: 1, configs: [] }));
});
afterAll(() => cluster.close());

function ask<T>(run: (client: KafkaClient) => Promise<T>): Promise<T> {
  return withClient(cluster, run);
}

test("without an authorizer, each entry of an ACL request gets SECURITY_DISABLED", async () => {
  const any = {
    resourceTypeFilter: 1,
    resourceNameFilter: null,
    patternTypeFilter: 1,
    principalFilter: null,
    hostFilter: null,
    operation: 1,
    permissionType: 1,
  };
  const rule = { resourceType: 2, resourceName: "t", principal: "User:a", host: "*", operation: 3, permissionType: 3 };
  const refusal = ["SECURITY_DISABLED", "No Authorizer is configured."];
  const told = (one: { readonly errorCode: number; readonly errorMessage: string | null }) => [
    errorName(one.errorCode),
    one.errorMessage,
  ];
  await ask(async (client) => {
    expect(told(await client.ask(DescribeAclsRequest, DescribeAclsResponse, any))).toEqual([
      "SECURITY_DISABLED",
      "No Authorizer is configured on the broker",
    ]);
    expect(
      (await client.ask(CreateAclsRequest, CreateAclsResponse, { creations: [rule, rule] })).results.map(told),
    ).toEqual([refusal, refusal]);
    expect(
      (await client.ask(DeleteAclsRequest, DeleteAclsResponse, { filters: [any, any] })).filterResults.map(told),
    ).toEqual([refusal, refusal]);
  });
});

describe("without an authorizer, authorized operations include all operations", () => {
  test.each([true, false])("requested: %s", async (asked) => {
    const bits = (resource: keyof typeof OPERATIONS) => (asked ? OPERATIONS[resource] : NOT_ASKED);
    await ask(async (client) => {
      const named = {
        topics: [{ name: "t" }, { name: "none" }, { name: "a/b" }],
        allowAutoTopicCreation: false,
        includeTopicAuthorizedOperations: asked,
      };
      const metadata = await client.ask(MetadataRequest, MetadataResponse, named);
      expect(metadata.topics.map((one) => [one.name, one.topicAuthorizedOperations])).toEqual(
        ["t", "none", "a/b"].map((name) => [name, bits("topic")]),
      );
      const byId = await client.ask(MetadataRequest, MetadataResponse, {
        ...named,
        topics: [{ name: null, topicId: uuid("BAAAAAAAAAAAAAAAAAAAAA") }],
      });
      expect(byId.topics.map((one) => one.topicAuthorizedOperations)).toEqual([NOT_ASKED]);
      const older = await client.ask(
        MetadataRequest,
        MetadataResponse,
        { topics: [], includeClusterAuthorizedOperations: asked },
        10,
      );
      expect(older.clusterAuthorizedOperations).toBe(bits("cluster"));
      expect(
        (
          await client.ask(DescribeClusterRequest, DescribeClusterResponse, {
            includeClusterAuthorizedOperations: asked,
          })
        ).clusterAuthorizedOperations,
      ).toBe(bits("cluster"));
    });
  });

  test("for existing groups if the request asks for them, and always in DescribeTopicPartitions", async () => {
    await ask(async (client) => {
      const topics = [
        {
          name: "t",
          partitions: [{ partitionIndex: 0, committedOffset: 0n, committedLeaderEpoch: -1, committedMetadata: "" }],
        },
      ];
      await expect
        .poll(
          async () =>
            (await client.ask(FindCoordinatorRequest, FindCoordinatorResponse, { keyType: 0, coordinatorKeys: ["g"] }))
              .coordinators[0]?.errorCode,
          { timeout: 20_000 },
        )
        .toBe(0);
      const commit = async () =>
        (
          await client.ask(
            OffsetCommitRequest,
            OffsetCommitResponse,
            { groupId: "g", generationIdOrMemberEpoch: -1, memberId: "", topics },
            9,
          )
        ).topics[0]?.partitions[0]?.errorCode;
      await expect.poll(commit, { timeout: 20_000 }).toBe(0);
      const groups = async (asked: boolean) =>
        (
          await client.ask(DescribeGroupsRequest, DescribeGroupsResponse, {
            groups: ["g", "none"],
            includeAuthorizedOperations: asked,
          })
        ).groups.map((one) => one.authorizedOperations);
      expect([await groups(true), await groups(false)]).toEqual([
        [OPERATIONS.group, NOT_ASKED],
        [NOT_ASKED, NOT_ASKED],
      ]);
      const described = await client.ask(DescribeTopicPartitionsRequest, DescribeTopicPartitionsResponse, {
        topics: [{ name: "t" }, { name: "none" }],
        responsePartitionLimit: 10,
        cursor: null,
      });
      expect(described.topics.map((one) => one.topicAuthorizedOperations)).toEqual([
        OPERATIONS.topic,
        OPERATIONS.topic,
      ]);
    });
  });
});

test("ListConfigResources lists resources by type, and version 0 lists only client metrics", async () => {
  await ask(async (client) => {
    const list = async (resourceTypes: readonly number[], newest = 1) => {
      const answer = await client.ask(
        ListConfigResourcesRequest,
        ListConfigResourcesResponse,
        (version) => (version === 0 ? {} : { resourceTypes }),
        newest,
      );
      return [
        errorName(answer.errorCode),
        answer.configResources
          .filter((one) => !one.resourceName.startsWith("__"))
          .map((one) => `${one.resourceType} ${one.resourceName}`),
      ];
    };
    expect(await list([])).toEqual(["NONE", ["4 1", "2 t"]]);
    expect(await list([2])).toEqual(["NONE", ["2 t"]]);
    expect(await list([4, 4])).toEqual(["NONE", ["4 1"]]);
    expect(await list([8, 16, 32])).toEqual(["NONE", []]);
    expect(await list([2, 99])).toEqual(["UNSUPPORTED_VERSION", []]);
    expect(await list([], 0)).toEqual(["NONE", []]);
  });
});

test("ApiVersions reports the supported and finalized features, with their epoch", async () => {
  await ask(async (client) => {
    const answer = await client.ask(ApiVersionsRequest, ApiVersionsResponse, {
      clientSoftwareName: "test",
      clientSoftwareVersion: "1",
    });
    const levels = [
      ["eligible.leader.replicas.version", 1],
      ["group.version", 1],
      ["kraft.version", 1],
      ["metadata.version", 30],
      ["share.version", 2],
      ["streams.version", 1],
      ["transaction.version", 2],
    ];
    expect(answer.finalizedFeatures.map((one) => [one.name, one.maxVersionLevel])).toEqual(levels);
    expect(answer.supportedFeatures.map((one) => [one.name, one.maxVersion])).toEqual(levels);
    expect(answer.finalizedFeaturesEpoch).toBeGreaterThan(0n);
  });
});

test("invalid and reserved names are rejected with Kafka's error codes and messages", async () => {
  const invalid = (what: string) => ["INVALID_TOPIC_EXCEPTION", `Topic name is invalid: ${what}`];
  const characters = "contains one or more characters other than ASCII alphanumerics, '.', '_' and '-'";
  const long = "x".repeat(250);
  const names: readonly (readonly [string, readonly (string | null)[]])[] = [
    ["", invalid("the empty string is not allowed")],
    [".", invalid("'.' is not allowed")],
    ["..", invalid("'..' is not allowed")],
    [long, invalid(`the length of '${long}' is longer than the max allowed length 249`)],
    [long.slice(1), ["NONE", null]],
    ["a/b", invalid(`'a/b' ${characters}`)],
    ["ä", invalid(`'ä' ${characters}`)],
    ["__cluster_metadata", ["INVALID_REQUEST", "Creation of internal topic __cluster_metadata is prohibited."]],
    ["__mine", ["NONE", null]],
    ["a.b_c", ["NONE", null]],
    ["a_b.c", ["INVALID_TOPIC_EXCEPTION", "Topic 'a_b.c' collides with existing topic: a.b_c"]],
    ["t", ["TOPIC_ALREADY_EXISTS", "Topic 't' already exists."]],
  ];
  await ask(async (client) => {
    for (const [name, expected] of names) {
      const answer = await client.ask(CreateTopicsRequest, CreateTopicsResponse, {
        topics: [{ name, numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] }],
        timeoutMs: 5_000,
      });
      expect(answer.topics.map((one) => [one.name, [errorName(one.errorCode), one.errorMessage]])).toEqual([
        [name, expected],
      ]);
    }
  });
});

test("auto-creation excludes the metadata topic and the coordinators' topics", async () => {
  await ask(async (client) => {
    const theirs = ["__cluster_metadata", "__transaction_state", "__share_group_state"];
    const look = () =>
      client.ask(MetadataRequest, MetadataResponse, {
        topics: [...theirs, "used"].map((name) => ({ name })),
        allowAutoTopicCreation: true,
      });
    const told = async () => (await look()).topics.map((one) => [one.name, errorName(one.errorCode)]);
    await expect
      .poll(told, { timeout: 10_000 })
      .toEqual([...theirs.map((name) => [name, "UNKNOWN_TOPIC_OR_PARTITION"]), ["used", "NONE"]]);
  });
});

test("a replica on a broker with a negative id is rejected, not given to broker 0", async () => {
  await ask(async (client) => {
    const created = await client.ask(CreateTopicsRequest, CreateTopicsResponse, {
      topics: [
        {
          name: "n",
          numPartitions: -1,
          replicationFactor: -1,
          assignments: [{ partitionIndex: 0, brokerIds: [-1] }],
          configs: [],
        },
      ],
      timeoutMs: 5_000,
    });
    expect(created.topics.map((one) => [errorName(one.errorCode), one.errorMessage, one.topicId])).toEqual([
      ["INVALID_REPLICA_ASSIGNMENT", "broker -1 is not registered", NO_UUID],
    ]);
    const more = await client.ask(CreatePartitionsRequest, CreatePartitionsResponse, {
      topics: [{ name: "t", count: 2, assignments: [{ brokerIds: [-1] }] }],
      timeoutMs: 5_000,
      validateOnly: false,
    });
    expect(more.results.map((one) => [errorName(one.errorCode), one.errorMessage])).toEqual([
      ["INVALID_REPLICA_ASSIGNMENT", "broker -1 is not registered"],
    ]);
  });
});

test("a topic that a request names more than once is rejected with a clear message", async () => {
  const topic = { name: "double", numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] };
  await ask(async (client) => {
    const made = await client.ask(CreateTopicsRequest, CreateTopicsResponse, { topics: [topic, topic] });
    expect(made.topics.map(({ errorMessage }) => errorMessage)).toEqual([
      "the request contains this topic more than once",
    ]);
    const more = { name: "t", count: 2, assignments: null };
    const grown = await client.ask(CreatePartitionsRequest, CreatePartitionsResponse, { topics: [more, more] });
    expect(grown.results.map(({ errorMessage }) => errorMessage)).toEqual([
      "the request contains this topic more than once",
    ]);
  });
});

test("the settings of a duplicate or invalid resource are not altered", async () => {
  const one = (resourceName: string, value: string) => ({
    resourceType: 2,
    resourceName,
    configs: [{ name: "retention.ms", value }],
  });
  const resources = [one("t", "1000000"), one("t", "2000000"), one("", "1"), one("a/b", "1"), one("none", "1")];
  const codes = [
    "INVALID_REQUEST",
    "INVALID_REQUEST",
    "INVALID_REQUEST",
    "INVALID_TOPIC_EXCEPTION",
    "UNKNOWN_TOPIC_OR_PARTITION",
  ];
  await ask(async (client) => {
    const replaced = await client.ask(AlterConfigsRequest, AlterConfigsResponse, { resources, validateOnly: false });
    expect(replaced.responses.map((answer) => errorName(answer.errorCode))).toEqual(codes);
    const altered = await client.ask(IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse, {
      resources: resources.map((resource) => ({
        ...resource,
        configs: resource.configs.map((config) => ({ ...config, configOperation: 0 })),
      })),
      validateOnly: false,
    });
    expect(altered.responses.map((answer) => errorName(answer.errorCode))).toEqual(codes);
    const described = await client.ask(DescribeConfigsRequest, DescribeConfigsResponse, {
      resources: [{ resourceType: 2, resourceName: "t", configurationKeys: ["retention.ms"] }],
    });
    expect(described.results[0]?.configs.map((config) => [config.name, config.value])).toEqual([
      ["retention.ms", "604800000"],
    ]);
  });
});

test("a node reports both node.id and broker.id, even if only one is set", async () => {
  await ask(async (client) => {
    const described = await client.ask(DescribeConfigsRequest, DescribeConfigsResponse, {
      resources: [{ resourceType: 4, resourceName: "1", configurationKeys: ["broker.id", "node.id"] }],
    });
    expect(described.results[0]?.configs.map((config) => [config.name, config.value, config.readOnly])).toEqual([
      ["broker.id", "1", true],
      ["node.id", "1", true],
    ]);
  });
});

test("a group listed twice is deleted once, and an empty group id has no offsets to delete", async () => {
  await ask(async (client) => {
    const deleted = await client.ask(DeleteGroupsRequest, DeleteGroupsResponse, { groupsNames: ["none", "none"] });
    expect(deleted.results.map((one) => one.groupId)).toEqual(["none"]);
    const offsets = await client.ask(OffsetDeleteRequest, OffsetDeleteResponse, {
      groupId: "",
      topics: [{ name: "t", partitions: [{ partitionIndex: 0 }] }],
    });
    expect(errorName(offsets.errorCode)).toBe("INVALID_GROUP_ID");
  });
});

test("inconsistent requests are rejected: a cursor outside the topic list, a partial producer id and epoch, an unknown election type", async () => {
  await ask(async (client) => {
    const page = await client.ask(DescribeTopicPartitionsRequest, DescribeTopicPartitionsResponse, {
      topics: [{ name: "t" }],
      responsePartitionLimit: 10,
      cursor: { topicName: "u", partitionIndex: 0 },
    });
    expect([
      page.topics.map((topic) => [topic.name, errorName(topic.errorCode), topic.partitions.length]),
      page.nextCursor,
    ]).toEqual([[["t", "INVALID_REQUEST", 0]], null]);
    const before = await client.ask(DescribeTopicPartitionsRequest, DescribeTopicPartitionsResponse, {
      topics: [{ name: "t" }],
      responsePartitionLimit: 10,
      cursor: { topicName: "t", partitionIndex: -1 },
    });
    expect(before.topics.map((topic) => [errorName(topic.errorCode), topic.partitions.length])).toEqual([
      ["INVALID_REQUEST", 0],
    ]);
    const half = async (producerId: bigint, producerEpoch: number) =>
      errorName(
        (
          await client.ask(InitProducerIdRequest, InitProducerIdResponse, {
            transactionalId: null,
            transactionTimeoutMs: 1_000,
            producerId,
            producerEpoch,
          })
        ).errorCode,
      );
    expect([await half(5n, -1), await half(-1n, 5), await half(5n, 5), await half(-1n, -1)]).toEqual([
      "INVALID_REQUEST",
      "INVALID_REQUEST",
      "NONE",
      "NONE",
    ]);
    const election = await client.ask(ElectLeadersRequest, ElectLeadersResponse, {
      electionType: 9,
      topicPartitions: [{ topic: "t", partitions: [0] }],
    });
    expect(
      [election.errorCode, election.replicaElectionResults[0]?.partitionResult[0]?.errorCode].map((code) =>
        errorName(code ?? 0),
      ),
    ).toEqual(["INVALID_REQUEST", "INVALID_REQUEST"]);
  });
});
