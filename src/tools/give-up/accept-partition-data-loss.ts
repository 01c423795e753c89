/**
 * `kontiki topics give-up`: accepts permanent data loss to bring a partition back online. It determines the loss from
 * brokers and coordinators, and proceeds after confirmation.
 */
import { addressText } from "../../platform/world/host-port-format.js";
import { hasFailed } from "../../client/admin/results.js";
import { type AcceptedLoss, giveUpPartition, type LostPartition } from "../../client/admin/topics.js";
import { type ClusterConnections, retryWhileMoving, withConnections } from "../../client/cluster/cluster-client.js";
import { nullOnError, Retriable, UserError } from "../../client/cluster/errors.js";
import { concurrentFlatMap } from "../../client/cluster/concurrent-flat-map.js";
import { KafkaClient } from "../../client/cluster/kafka-client.js";
import { rejectionOf, permissionOn } from "../../client/cluster/error-responses.js";
import { retryFor } from "../../client/cluster/retry.js";
import { didYouMeanTopic } from "../../client/cluster/similar-names.js";
import { partitionKey, type TopicPartition } from "../../client/cluster/topic-partition.js";
import type { Ask } from "../common/prompts-and-progress.js";
import type { CommandResult } from "../common/command-result.js";
import { lookUpGroup } from "../groups/read-group-state.js";
import { allGroups } from "../groups/list-and-describe.js";
import { describeTransactions, listTransactions } from "../transactions/query-coordinators.js";
import { isOpen } from "../../client/admin/transactions.js";
import { type Facts, type Plan, planGiveUp } from "./compute-lost-records.js";
import { doneText, hangingLines, planText } from "./format-data-loss-prompt.js";

/** The timeout is long because the leader rewrites every corrupt segment. */
const REQUEST_MS = 600_000;
const SETTLING = { forMs: 10_000, everyMs: 200 };

export interface GiveUpOptions {
  readonly firstOffset: number | null;
  /** The confirmation prompt. Null for a dry run. */
  readonly ask: Ask | null;
}

/** Plans all partitions first, and changes nothing if any of them is ineligible. */
export async function giveUp(
  client: KafkaClient,
  partitions: readonly TopicPartition[],
  { firstOffset, ask }: GiveUpOptions,
): Promise<CommandResult> {
  const longTimeoutClient = await KafkaClient.connect(client.connectOptions, [client.address], REQUEST_MS);
  return withConnections(longTimeoutClient, async (connections) => {
    const all = await factsOf(client, connections, partitions);
    const plans = all.map((facts) => planGiveUp(facts, firstOffset));
    const shown = plans.map((plan) => [planText(plan), ...hangingLines(plan)].join("\n")).join("\n\n");
    if (ask === null) return { text: `${shown}\n\nnothing was changed`, data: { isGivenUp: false, partitions: plans } };
    if (!(await ask(`${shown}\n\nThis cannot be undone.`))) throw new UserError("not confirmed: nothing was changed");
    const lines: string[] = [];
    const done: object[] = [];
    for (const [i, plan] of plans.entries()) {
      const broker = connections.clients.get(plan.keep ?? -1) ?? longTimeoutClient;
      const replan = async () =>
        planGiveUp({ ...(all[i] as Facts), ...(await copiesOf(connections, plan)) }, firstOffset);
      const after = await (i === 0 ? carryOut(broker, plan) : carryOutIfSame(broker, plan, replan)).catch(
        (error: unknown) => {
          throw error instanceof UserError ? error.prepend(lines.map((line) => `${line}\n`).join("")) : error;
        },
      );
      lines.push(doneText(plan, after));
      done.push({ ...plan, after });
    }
    return { text: lines.join("\n"), data: { isGivenUp: true, partitions: done } };
  }).finally(() => longTimeoutClient.close());
}

/**
 * Replans a partition, and proceeds only if the loss equals what the user confirmed. Giving up an earlier partition can
 * make its broker re-register, which changes the state of the broker's other partitions.
 */
function carryOutIfSame(broker: KafkaClient, confirmed: Plan, replan: () => Promise<Plan>) {
  const lossOf = ({ keep, lostFrom, damaged: corrupt, replicas }: Plan) =>
    JSON.stringify([keep, lostFrom, corrupt, replicas]);
  return retryFor(broker.connectOptions.clock, SETTLING, async () => {
    try {
      const now = await replan();
      if (lossOf(now) === lossOf(confirmed)) return await carryOut(broker, now);
    } catch (error) {
      throw error instanceof UserError ? new Retriable(error.message, error.fault) : error;
    }
    throw new Retriable(
      `cannot give up ${partitionKey(confirmed)}: the partition has changed since the plan was shown`,
    );
  });
}

async function carryOut(broker: KafkaClient, plan: Plan) {
  const { leader, replicas } = await request(broker, plan, {
    partitionEpoch: plan.partitionEpoch,
    keep: plan.keep,
    firstNewOffset: plan.firstNewOffset ?? 0,
    corruptOffsets: plan.damaged.reduce((sum, { base, next }) => sum + next - base, 0),
  });
  return { leader, replicas: replicas.map((replica) => replica.broker) };
}

async function request(broker: KafkaClient, partition: TopicPartition, loss?: AcceptedLoss): Promise<LostPartition> {
  const what = `cannot give up ${partitionKey(partition)}`;
  const result = await giveUpPartition(broker, partition, loss);
  if (result === null) {
    const advice =
      loss === undefined
        ? "if the broker runs an older version, upgrade it"
        : "run the command with --dry-run to check whether the change was applied";
    throw new UserError(`${what}: ${addressText(broker.address)} has closed the connection; ${advice}`);
  }
  if (!hasFailed(result)) return result;
  const rejection = rejectionOf(what, result, permissionOn(broker, "cluster", "alter"));
  if (result.error === "UNKNOWN_TOPIC_OR_PARTITION")
    throw new UserError(`${what}: it does not exist${await didYouMeanTopic(broker, partition.topic)}`, rejection.fault);
  throw result.error === "POLICY_VIOLATION" ? new UserError(`${what}: ${result.message}`, rejection.fault) : rejection;
}

async function factsOf(
  client: KafkaClient,
  connections: ClusterConnections,
  partitions: readonly TopicPartition[],
): Promise<readonly Facts[]> {
  const found: Pick<Facts, "topic" | "partition" | "state" | "copies">[] = [];
  for (const which of partitions) found.push({ ...which, ...(await copiesOf(connections, which)) });
  const { topics } = await client.metadata([...new Set(partitions.map(({ topic }) => topic))]);
  const internal = new Set(topics.filter((one) => one.isInternal).map((one) => one.name));
  const hasClients = partitions.some(({ topic }) => !internal.has(topic));
  const groups = hasClients ? await nullOnError(committedByGroups(client)) : null;
  const open = hasClients ? await nullOnError(openTransactions(client, connections)) : null;
  const incomplete = [
    ...(groups?.isComplete === false ? (["groups"] as const) : []),
    ...(open?.isComplete === false ? (["transactions"] as const) : []),
  ];
  return found.map((one) => {
    const key = partitionKey(one);
    return {
      ...one,
      isInternal: internal.has(one.topic),
      ...(incomplete.length === 0 ? {} : { incomplete }),
      groups:
        groups?.found.flatMap(({ group, committed }) => {
          const at = committed.get(key);
          return at === undefined ? [] : [{ group, committed: at }];
        }) ?? null,
      transactions:
        open?.found
          .filter((its) => its.partitions.some((partition) => partitionKey(partition) === key))
          .map((its) => its.transactionalId) ?? null,
    };
  });
}

/**
 * Queries every broker, not only the replicas: a broker with an older build could be assigned a replica, and would
 * reuse the lost offsets.
 */
async function copiesOf({ clients, cluster }: ClusterConnections, { topic, partition }: TopicPartition) {
  const which = { topic, partition };
  const silent = cluster.brokers.find(({ brokerId, isFenced }) => !isFenced && !clients.has(brokerId));
  if (silent !== undefined)
    throw new UserError(`cannot give up ${partitionKey(which)}: broker ${silent.brokerId} is up but does not respond`);
  const responses = await concurrentFlatMap(clients, async ([id, broker]) => [
    [id, await request(broker, which)] as const,
  ]);
  const state = responses[0]?.[1];
  if (state === undefined || responses.some(([, one]) => one.partitionEpoch !== state.partitionEpoch))
    throw new UserError(`cannot give up ${partitionKey(which)}: the partition's state is changing; try again`);
  return {
    state,
    copies: new Map(responses.flatMap(([id, { copy }]) => (copy === null ? [] : [[id, copy] as const]))),
  };
}

async function committedByGroups(client: KafkaClient) {
  const { groups, silence } = await allGroups(client);
  const found = await concurrentFlatMap(groups, async ({ group }) => [
    { group, committed: (await lookUpGroup(client, group)).committed },
  ]);
  return { found, isComplete: silence === null };
}

function openTransactions(client: KafkaClient, connections: ClusterConnections) {
  return retryWhileMoving(client, async () => {
    const { found, offline } = await listTransactions(connections);
    return {
      found: await describeTransactions(connections.clients, found.filter(isOpen)),
      isComplete: offline === null,
    };
  });
}
