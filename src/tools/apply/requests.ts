/** Changes of one kind as one of Kafka's requests. */
import type { Change, ChangeOf } from "../cluster-file/plan.js";
import { entityText } from "../cluster-file/cluster-file.js";
import { CreateTopicsRequest, CreateTopicsResponse } from "../../protocol/wire/messages/19-create-topics.js";
import { DeleteTopicsRequest, DeleteTopicsResponse } from "../../protocol/wire/messages/20-delete-topics.js";
import { CreateAclsRequest, CreateAclsResponse } from "../../protocol/wire/messages/30-create-acls.js";
import {
  CreatePartitionsRequest,
  CreatePartitionsResponse,
} from "../../protocol/wire/messages/37-create-partitions.js";
import {
  IncrementalAlterConfigsRequest,
  IncrementalAlterConfigsResponse,
} from "../../protocol/wire/messages/44-incremental-alter-configs.js";
import {
  AlterClientQuotasRequest,
  AlterClientQuotasResponse,
} from "../../protocol/wire/messages/49-alter-client-quotas.js";
import {
  AlterUserScramCredentialsRequest,
  AlterUserScramCredentialsResponse,
} from "../../protocol/wire/messages/51-alter-user-scram-credentials.js";
import { assert } from "../../platform/base/assert.js";
import { SCRAM_MECHANISMS } from "../../protocol/security/scram.js";
import { creationOf } from "../access/acls.js";
import type { Refusal } from "../../client/cluster/refusals.js";
import { upsertionOf } from "../access/users.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { NO_UUID } from "../../platform/base/ids.js";
import { BROKER, configChanges, GROUP, TOPIC } from "../cluster/settings.js";

/** Below the time for which the client waits, so that the broker's answer arrives. */
const TIMEOUT_MS = 25_000;
const NO_ANSWER: Refusal = { errorCode: -1, errorMessage: "the response leaves it out" };

export interface SendOptions {
  readonly validateOnly: boolean;
  readonly passwords: ReadonlyMap<string, string>;
}

/** Kinds whose requests can be checked by the cluster without being carried out. */
export const VALIDATED: readonly Change["kind"][] = [
  "create-topic",
  "configure-topic",
  "configure-group",
  "configure-cluster",
  "add-partitions",
  "set-quota",
];

/** @param batch of one kind. @returns the answer to each, in order */
export async function send(
  client: KafkaClient,
  batch: readonly Change[],
  how: SendOptions,
): Promise<readonly Refusal[]> {
  const { validateOnly } = how;
  const of = <Kind extends Change["kind"]>(...kinds: readonly Kind[]) =>
    batch.filter((one): one is ChangeOf<Kind> => kinds.some((kind) => kind === one.kind));
  const inOrder = <R extends Refusal>(results: readonly R[], nameOf: (result: R) => string | null) => {
    const byName = new Map(results.map((one) => [nameOf(one), one]));
    return batch.map(({ name }) => byName.get(name) ?? NO_ANSWER);
  };
  const kind = batch[0]?.kind;
  assert(kind !== undefined && kind !== "add-replicas", "a batch has changes that one request makes");
  assert(!validateOnly || VALIDATED.includes(kind), "a request that cannot be validated is not sent for that");
  switch (kind) {
    case "create-topic": {
      const topics = of(kind).map(({ name, partitions, replicas, config }) => ({
        name,
        numPartitions: partitions ?? -1,
        replicationFactor: replicas ?? -1,
        configs: config.map((one) => ({ name: one.name, value: one.to })),
      }));
      const request = { topics, validateOnly, timeoutMs: TIMEOUT_MS };
      return inOrder((await client.ask(CreateTopicsRequest, CreateTopicsResponse, request)).topics, (one) => one.name);
    }
    case "configure-topic":
    case "configure-group":
    case "configure-cluster": {
      const resources = of(kind).map(({ name, config }) => ({
        resourceType: kind === "configure-topic" ? TOPIC : kind === "configure-group" ? GROUP : BROKER,
        resourceName: name,
        configs: configChanges(config.map((one) => [one.name, one.to])),
      }));
      const request = { resources, validateOnly };
      const { responses } = await client.ask(IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse, request);
      return inOrder(responses, (one) => one.resourceName);
    }
    case "add-partitions": {
      const topics = of(kind).map(({ name, to }) => ({ name, count: to, assignments: null }));
      const request = { topics, validateOnly, timeoutMs: TIMEOUT_MS };
      const { results } = await client.ask(CreatePartitionsRequest, CreatePartitionsResponse, request);
      return inOrder(results, (one) => one.name);
    }
    case "delete-topic": {
      const names = batch.map(({ name }) => name);
      const { responses } = await client.ask(DeleteTopicsRequest, DeleteTopicsResponse, (version) => ({
        ...(version >= 6 ? { topics: names.map((name) => ({ name, topicId: NO_UUID })) } : { topicNames: names }),
        timeoutMs: TIMEOUT_MS,
      }));
      return inOrder(responses, (one) => one.name);
    }
    case "add-acl": {
      const creations = of(kind).map(({ acl }) => creationOf(acl));
      const { results } = await client.ask(CreateAclsRequest, CreateAclsResponse, { creations });
      return batch.map((_, i) => results[i] ?? NO_ANSWER);
    }
    case "set-quota": {
      const entries = of(kind).map(({ entity, values }) => ({
        entity: Object.entries(entity).map(([entityType, entityName]) => ({ entityType, entityName })),
        ops: values.map(({ name, to }) => ({ key: name, value: to ?? 0, remove: to === null })),
      }));
      const answer = await client.ask(AlterClientQuotasRequest, AlterClientQuotasResponse, { entries, validateOnly });
      return inOrder(answer.entries, ({ entity }) =>
        entityText(Object.fromEntries(entity.map((one) => [one.entityType, one.entityName]))),
      );
    }
    case "create-user":
    case "set-password":
      return inOrder(await setPasswords(client, of(kind), how.passwords), (one) => one.user);
  }
}

/** One request for each mechanism: Apache Kafka refuses one that changes a user twice. @returns each user's first error */
async function setPasswords(
  client: KafkaClient,
  users: readonly ChangeOf<"create-user" | "set-password">[],
  passwords: SendOptions["passwords"],
) {
  const answers = new Map<string, Refusal & { readonly user: string }>();
  for (const mechanism of SCRAM_MECHANISMS) {
    const upsertions = users.flatMap(({ name, credentials }) => {
      const [password, credential] = [passwords.get(name), credentials.find((one) => one.mechanism === mechanism)];
      assert(password !== undefined, "a user is only changed with a password");
      return credential === undefined ? [] : [upsertionOf(client, { name, password, ...credential })];
    });
    if (upsertions.length === 0) continue;
    const answer = await client.ask(AlterUserScramCredentialsRequest, AlterUserScramCredentialsResponse, {
      upsertions,
    });
    for (const one of answer.results) if (!answers.get(one.user)?.errorCode) answers.set(one.user, one);
  }
  return [...answers.values()];
}
