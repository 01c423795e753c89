/**
 * Creates the plan's topics, and retries until they all exist. Share group settings are written first, so that any
 * broker that knows a topic also knows those settings.
 */
import { errorName } from "../../../protocol/wire/errors.js";
import { CreateTopicsRequest, CreateTopicsResponse } from "../../../protocol/wire/messages/19-create-topics.js";
import {
  IncrementalAlterConfigsRequest,
  IncrementalAlterConfigsResponse,
} from "../../../protocol/wire/messages/44-incremental-alter-configs.js";
import type { TopicPlan } from "../plan/plan-schema.js";
import { MetadataCache } from "./metadata-cache.js";
import type { Actor, ClientProcess } from "./client-context.js";
import type { BrokerLink } from "./broker-link.js";
import { type ShareGroupPlan, shareSettingsOf } from "./share-group-settings.js";

const ASK_MS = 5_000;
const RETRY_MS = 300;
// Kafka's config resource types
const TOPIC = 2;
const GROUP = 32;

/**
 * Returns topics whose settings add about `bytes` of metadata. No throttle rate is set, so the throttled replica list
 * has no effect.
 */
export function fillerTopics(bytes: number): readonly TopicPlan[] {
  const replicas = Array.from({ length: 1_500 }, (_, i) => `${100_000_000 + i}:100000000`).join();
  return Array.from({ length: Math.round(bytes / replicas.length) }, (_, i) => ({
    name: `filler-${i + 1}`,
    partitions: 1,
    replicas: 1,
    configs: { "leader.replication.throttled.replicas": replicas },
  }));
}

export class TopicSetup implements Actor {
  #left: readonly TopicPlan[];
  #groups: readonly ShareGroupPlan[];
  readonly #view: MetadataCache;

  constructor(
    readonly body: ClientProcess,
    topics: readonly TopicPlan[],
    groups: readonly ShareGroupPlan[] = [],
  ) {
    this.#groups = groups;
    this.#left = topics;
    this.#view = new MetadataCache(body);
  }

  async run(): Promise<void> {
    const { world, draws } = this.body;
    const changes = this.#left.flatMap(({ name, altered }) => (altered === undefined ? [] : { name, ...altered }));
    while (this.#left.length > 0) {
      await world.clock.sleep(draws.between(RETRY_MS / 2, RETRY_MS));
      const link = await this.#view.any();
      if (link === null) continue;
      if (this.#groups.length > 0 && !(await this.#configure(link))) continue;
      const topics = this.#left.map(({ name, partitions, replicas, brokers, configs }) => ({
        name,
        ...(brokers === undefined
          ? { numPartitions: partitions, replicationFactor: replicas, assignments: [] }
          : { numPartitions: -1, replicationFactor: -1, assignments: placed(partitions, replicas, brokers) }),
        configs: Object.entries(configs).map(([key, value]) => ({ name: key, value })),
      }));
      const response = await link.ask(
        CreateTopicsRequest,
        CreateTopicsResponse,
        7,
        { topics, timeoutMs: ASK_MS, validateOnly: false },
        ASK_MS + 1_000,
      );
      if (!response.ok) continue;
      for (const { name: made, errorCode, errorMessage } of response.body.topics) {
        const error = errorName(errorCode);
        if (isInvalid(errorCode, errorMessage))
          throw new Error(`the plan's topics cannot be created: ${error} ${errorMessage ?? ""}`);
        if (error === "NONE" || error === "TOPIC_ALREADY_EXISTS")
          this.#left = this.#left.filter(({ name }) => name !== made);
      }
    }
    for (const { name, atMs, configs } of changes.sort((a, b) => a.atMs - b.atMs)) {
      do await world.clock.sleep(Math.max(RETRY_MS, atMs - this.body.context.nowMs()));
      while (!(await this.#alterTopic(name, configs)));
    }
    this.#view.close();
  }

  async #alterTopic(name: string, configs: TopicPlan["configs"]): Promise<boolean> {
    const link = await this.#view.any();
    return link !== null && (await alterConfigs(link, TOPIC, [[name, configs]])).length > 0;
  }

  /** @returns whether all groups have their settings */
  async #configure(link: BrokerLink): Promise<boolean> {
    const done = await alterConfigs(
      link,
      GROUP,
      this.#groups.map((plan) => [plan.group, shareSettingsOf(plan)]),
    );
    this.#groups = this.#groups.filter(({ group }) => !done.includes(group));
    return this.#groups.length === 0;
  }
}

function placed(partitions: number, replicas: number, brokers: readonly number[]) {
  return Array.from({ length: partitions }, (_, partitionIndex) => {
    const first = partitionIndex % brokers.length;
    return { partitionIndex, brokerIds: [...brokers.slice(first), ...brokers.slice(0, first)].slice(0, replicas) };
  });
}

/** @returns the names of the resources that were altered */
async function alterConfigs(
  link: BrokerLink,
  resourceType: number,
  changes: readonly (readonly [name: string, configs: TopicPlan["configs"]])[],
): Promise<readonly string[]> {
  const resources = changes.map(([resourceName, configs]) => ({
    resourceType,
    resourceName,
    configs: Object.entries(configs).map(([name, value]) => ({ name, configOperation: 0, value })),
  }));
  const request = { resources, validateOnly: false };
  const response = await link.ask(IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse, 1, request, ASK_MS);
  return (response.ok ? response.body.responses : []).flatMap(({ resourceName, errorCode, errorMessage }) => {
    if (isInvalid(errorCode, errorMessage))
      throw new Error(`the plan cannot configure ${resourceName}: ${errorName(errorCode)} ${errorMessage ?? ""}`);
    return errorCode === 0 ? resourceName : [];
  });
}

/** Tiering cannot be enabled until the controller knows the version of every node, so that rejection is temporary. */
function isInvalid(errorCode: number, message: string | null): boolean {
  return (
    ["INVALID_CONFIG", "INVALID_REQUEST", "INVALID_PARTITIONS"].includes(errorName(errorCode)) &&
    message?.includes("not all nodes are known to support") !== true
  );
}
