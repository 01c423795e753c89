/**
 * Tests the permissions table over the wire. Every supported version of every API is called by an unauthenticated
 * client, a client with a wrong password, users that each lack one permission, and users with the permissions that the
 * table requires. A new API is covered as soon as it has a row.
 */
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { NO_UUID, type Uuid } from "../../../src/platform/base/branded-id-types.js";
import { until } from "../../wait.mjs";
import { ACCESS, type Need } from "./access-table.js";
import { APIS, type ApiName } from "../../../src/protocol/wire/supported-apis.js";
import { errorName } from "../../../src/protocol/wire/errors.js";
import {
  OPERATION_CODES,
  RESOURCE_CODES,
  type Operation,
  type ResourceType,
} from "../../../src/protocol/security/acl/operation-and-resource-codes.js";
import type { Json } from "../../protocol/wire/vectors.js";
import { casesOf, SHARE_GROUP, THERE, usersOf, type User } from "./access-cases.js";
import { ADMIN, startSaslCluster, type SaslCluster } from "./sasl/sasl-cluster.js";
import { WireClient } from "./wire-client.js";

const PASSWORD = "secret";
const BEFORE_LOGIN: readonly ApiName[] = ["ApiVersions", "SaslHandshake", "SaslAuthenticate"];
const apis = APIS.map(({ name, request }) => ({ name, versions: request.versions }));
const versionsOf = ([first, last]: readonly [number, number]) =>
  Array.from({ length: last - first + 1 }, (_, i) => first + i);

const users = new Map<string, User & { readonly id: string }>();
for (const { name, versions } of apis)
  for (const one of versionsOf(versions).flatMap((version) => casesOf(name, version))) {
    const { may, lack } = usersOf(one);
    for (const user of [...may, ...lack])
      if (!users.has(user.name)) users.set(user.name, { ...user, id: `u${users.size}` });
  }

let cluster: SaslCluster;
let root: WireClient;
let topicId = NO_UUID;
const clients = new Map<string, WireClient>();

beforeAll(async () => {
  const passwords = Array.from(users.values(), ({ id }) => `user_${id}="${PASSWORD}"`).join(" ");
  cluster = await startSaslCluster({
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users": `User:${ADMIN.username}`,
    "listener.name.clients.plain.sasl.jaas.config": `org.apache.kafka.common.security.plain.PlainLoginModule required ${passwords};`,
    "connection.failed.authentication.delay.ms": "0",
    "transaction.state.log.num.partitions": "1",
    "share.coordinator.state.topic.num.partitions": "1",
  });
  root = await clientOf(ADMIN.username, ADMIN.password);
  const creations = [...users.values()].flatMap(({ id, rights }) =>
    rights.map(([right, resourceName]) => {
      const [operation, type] = right.split(" ") as [Operation, ResourceType];
      return {
        resourceType: RESOURCE_CODES[type],
        resourceName,
        resourcePatternType: 3,
        principal: `User:${id}`,
        host: "*",
        operation: OPERATION_CODES[operation],
        permissionType: 3,
      };
    }),
  );
  const made = await root.ask("CreateAcls", 3, { creations });
  expect(new Set((made?.["results"] as readonly Json[]).map((one) => one["errorCode"]))).toEqual(new Set([0]));
  topicId = await createTopic();
  await haveTransaction();
  await haveShareGroup();
});
afterAll(async () => {
  for (const client of clients.values()) client.close();
  await cluster.close();
});

async function clientOf(user: string, password = PASSWORD): Promise<WireClient> {
  const known = clients.get(user);
  // a connection that was idle for a long time may have been closed
  if (known?.socket.destroyed === false) return known;
  const client = await WireClient.open(cluster.saslPort);
  expect(errorName(await client.logIn(user, password))).toBe("NONE");
  clients.set(user, client);
  return client;
}

async function createTopic(): Promise<Uuid> {
  const topics = [{ name: THERE.topic, numPartitions: 1, replicationFactor: 1 }];
  await root.ask("CreateTopics", 7, { topics, timeoutMs: 10_000 });
  return await until(Infinity, "the topic exists", async () => {
    const answer = await root.ask("Metadata", 12, { topics: [{ name: THERE.topic }] });
    const [topic] = answer?.["topics"] as readonly { readonly errorCode: number; readonly topicId: Uuid }[];
    return topic?.errorCode === 0 ? topic.topicId : null;
  });
}

/** A coordinator's internal topic is created by the first request that needs it. */
async function haveTransaction(): Promise<void> {
  const transactionalId = THERE["transactional-id"];
  await until(Infinity, "the transactional id exists", async () => {
    await root.ask("FindCoordinator", 1, { key: transactionalId, keyType: 1 });
    const begun = await root.ask("InitProducerId", 4, { transactionalId, transactionTimeoutMs: 60_000 });
    return begun?.["errorCode"] === 0;
  });
}

async function haveShareGroup(): Promise<void> {
  await until(Infinity, "the share group exists", async () => {
    await root.ask("FindCoordinator", 1, { key: SHARE_GROUP, keyType: 0 });
    const topics = [{ topicName: THERE.topic, partitions: [{ partitionIndex: 0 }] }];
    return errorsIn(await root.ask("AlterShareGroupOffsets", 0, { groupId: SHARE_GROUP, topics })).length === 0;
  });
}

/** Some requests delete the group. */
async function haveGroup(): Promise<void> {
  const partitions = [{ partitionIndex: 0, committedOffset: 0n, committedMetadata: "" }];
  const topics = [{ name: THERE.topic, partitions }];
  await until(Infinity, "the group exists", async () => {
    await root.ask("FindCoordinator", 1, { key: THERE.group, keyType: 0 });
    const answer = await root.ask("OffsetCommit", 5, { groupId: THERE.group, generationIdOrMemberEpoch: -1, topics });
    return errorsIn(answer).length === 0;
  });
}

function errorsIn(value: unknown): readonly string[] {
  if (Array.isArray(value)) return value.flatMap(errorsIn);
  if (typeof value !== "object" || value === null || value instanceof Uint8Array) return [];
  return Object.entries(value).flatMap(([name, one]) =>
    /errorCode$/i.test(name) ? (one === 0 ? [] : [errorName(one as number)]) : errorsIn(one),
  );
}

const DENIALS = {
  topic: "TOPIC_AUTHORIZATION_FAILED",
  group: "GROUP_AUTHORIZATION_FAILED",
  "transactional-id": "TRANSACTIONAL_ID_AUTHORIZATION_FAILED",
  cluster: "CLUSTER_AUTHORIZATION_FAILED",
};
const denialOf = ({ right }: Need) => DENIALS[right.split(" ")[1] as ResourceType];
const denialsIn = (answer: Json | null) => errorsIn(answer).filter((error) => Object.values(DENIALS).includes(error));
const text = (answer: Json | null) =>
  JSON.stringify(answer, (_, value: unknown) => (typeof value === "bigint" ? String(value) : value));
/** Early versions of DescribeLogDirs have no top-level error code, and return an empty response instead. */
const hasNoError = (name: ApiName, version: number) => name === "DescribeLogDirs" && version < 3;

describe.each(apis)("$name", ({ name, versions }) => {
  const newest = versions[1];

  test.skipIf(BEFORE_LOGIN.includes(name))(
    "rejects a client that is unauthenticated or has a wrong password",
    async () => {
      const question = casesOf(name, newest)[0]?.question(topicId) ?? {};
      const nobody = await WireClient.open(cluster.saslPort);
      expect(await nobody.ask(name, newest, question)).toBeNull();
      const stranger = await WireClient.open(cluster.saslPort);
      expect(errorName(await stranger.logIn("u0", "guess"))).toBe("SASL_AUTHENTICATION_FAILED");
      expect(await stranger.ask(name, newest, question)).toBeNull();
    },
  );

  test.skipIf(ACCESS[name].length === 0)("needs its permissions, and no others", async () => {
    for (const one of versionsOf(versions).flatMap((version) => casesOf(name, version))) {
      await haveGroup();
      const { may, lack } = usersOf(one);
      const idOf = ({ name: user }: User) => users.get(user)?.id ?? "";
      const ask = async (user: User) => {
        const client = await clientOf(idOf(user));
        // opens the share session
        if (name === "ShareAcknowledge") await client.ask("ShareFetch", 1, { groupId: THERE.group, memberId: "m" });
        return client.ask(name, one.version, one.question(topicId));
      };
      const where = (user: User) => `version ${one.version} with: ${user.name}`;
      for (const user of lack) {
        const answer = await ask(user);
        if (user.need.hides === true) {
          expect([denialsIn(answer), text(answer).includes('-1"')], where(user)).toEqual([[], false]);
        } else if (hasNoError(name, one.version)) expect(answer, where(user)).toMatchObject({ results: [] });
        else expect(denialsIn(answer), where(user)).toContain(denialOf(user.need));
      }
      for (const user of may) {
        const answer = await ask(user);
        expect(answer, where(user)).not.toBeNull();
        expect(denialsIn(answer), where(user)).toEqual([]);
        const hidden = one.needs.find((need) => need.hides === true);
        if (hidden !== undefined) expect(text(answer), where(user)).toContain('-1"');
      }
    }
  });
});
