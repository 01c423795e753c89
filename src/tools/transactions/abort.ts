/**
 * `kontiki transactions abort`. Given an id, the coordinator fences the producer and aborts its transaction, as after
 * a timeout. Given a partition and an offset, the leader gets the abort marker that no coordinator will send.
 */
import { counted } from "../../platform/base/plurals.js";
import { durationText } from "../../platform/format/durations.js";
import { initProducerId } from "../../client/admin/producers.js";
import { describeTransactions, writeAbortMarker } from "../../client/admin/transactions.js";
import { type ClusterConnections, withAllBrokers } from "../../client/cluster/cluster-client.js";
import { rejectionIn, Retriable, UserError } from "../../client/cluster/errors.js";
import { CHECK_ADVICE } from "../../client/cluster/connection-error-messages.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { SHORT } from "../../client/cluster/retry.js";
import { partitionKey, type TopicPartition } from "../../client/cluster/topic-partition.js";
import type { Ask } from "../common/prompts-and-progress.js";
import type { CommandResult } from "../common/command-result.js";
import { findTransaction } from "./query-coordinators.js";
import { hangingTransactions, openTransactions, partitionsOf } from "./open-in-partitions.js";

/** Longer than writing the markers takes while all leaders are available. */
const ABORTED_MS = 30_000;
const NOTHING = "nothing was aborted";

const isAbortable = (state: string): boolean => state === "Ongoing" || state === "PrepareAbort";

export async function abortById(client: KafkaClient, transactionalId: string, ask: Ask): Promise<CommandResult> {
  const find = () => withAllBrokers(client, (connections) => findTransaction(connections, transactionalId));
  const { state, partitions, startedMs, timeoutMs } = await find();
  if (state === "PrepareCommit")
    throw new UserError(
      `${transactionalId} is being committed, which cannot be undone: markers are missing in ${partitions.map(partitionKey).join(", ")}; "kontiki status" shows partitions without a leader`,
    );
  if (!isAbortable(state)) throw new UserError(`${transactionalId} has no open transaction: its state is ${state}`);
  const openFor =
    startedMs === null ? "" : `, open for ${durationText(client.connectOptions.clock.wallMs() - startedMs)}`;
  const isConfirmed = await ask(
    `The transaction of ${transactionalId}${openFor}, has written to ${counted(partitions.length, "partition")}: ${partitions.map(partitionKey).join(", ")}. read_committed consumers will never see its records. If its producer still runs, it is fenced and has to be restarted.`,
  );
  if (!isConfirmed) throw new UserError(NOTHING);
  // Fencing succeeds even if the transaction was committed during the confirmation, and would abort the next one.
  const now = await find();
  if (now.startedMs !== startedMs || !isAbortable(now.state))
    throw new UserError(
      `the transaction of ${transactionalId} has ended since it was shown, and may have been committed; ${NOTHING}`,
    );
  await fence(client, transactionalId, now.coordinator, timeoutMs).catch(async (error: unknown) => {
    if (rejectionIn(error)?.error !== "NOT_COORDINATOR") throw error;
    // A request may have fenced the producer despite its error, so repeat it only for the same transaction.
    const moved = await find();
    if (moved.coordinator === now.coordinator || moved.startedMs !== startedMs) throw error;
    if (isAbortable(moved.state)) await fence(client, transactionalId, moved.coordinator, timeoutMs);
    else if (moved.state !== "CompleteAbort") throw error;
  });
  return {
    text: `aborted the transaction of ${transactionalId} in ${counted(partitions.length, "partition")}`,
    data: { transactionalId, aborted: true, partitions },
  };
}

/** InitProducerId aborts the transaction of an earlier producer with this id. The new producer id is not used. */
async function fence(client: KafkaClient, transactionalId: string, coordinator: number, timeoutMs: number) {
  const { clock } = client.connectOptions;
  const attempt = async ({ clients }: ClusterConnections) => {
    const broker = clients.get(coordinator);
    if (broker === undefined)
      throw new Retriable(`broker ${coordinator}, the transaction coordinator, does not respond; ${CHECK_ADVICE}`);
    try {
      await initProducerId(broker, `cannot abort ${transactionalId}`, { transactionalId, timeoutMs });
      return null;
    } catch (error) {
      // Return a broker's error to avoid an automatic retry: each request may fence a newly started producer.
      if (error instanceof UserError && rejectionIn(error) !== null) return error;
      throw error;
    }
  };
  for (const untilMs = clock.nowMs() + ABORTED_MS; clock.nowMs() < untilMs; await clock.sleep(SHORT.everyMs)) {
    const rejection = await withAllBrokers(client, attempt);
    if (rejection === null) return;
    if (rejectionIn(rejection)?.error !== "CONCURRENT_TRANSACTIONS") throw rejection;
  }
  throw new UserError(
    `${transactionalId} is being aborted, and markers are still missing; "kontiki transactions describe ${transactionalId}" shows where`,
  );
}

/** Coordinators omit the ids that a user may not describe, so a live transaction would look like a hanging one. */
async function requireAllIdsVisible(client: KafkaClient, where: string): Promise<void> {
  const [wildcard] = await describeTransactions(client, -1, ["*"]); // only an ACL for all ids matches this name
  if (wildcard?.error === "TRANSACTIONAL_ID_AUTHORIZATION_FAILED")
    throw new UserError(
      `cannot verify that the transaction in ${where} is hanging without DESCRIBE on all transactional ids; ${NOTHING}`,
    );
}

export async function abortHanging(
  client: KafkaClient,
  topicPartition: TopicPartition,
  startOffset: number,
  ask: Ask,
): Promise<CommandResult> {
  const where = `${partitionKey(topicPartition)} from offset ${startOffset}`;
  const find = async (connections: ClusterConnections) => {
    const partitions = (await partitionsOf(client, topicPartition.topic)).filter(
      (one) => one.partition === topicPartition.partition,
    );
    if (partitions.length === 0)
      throw new UserError(
        `partition ${partitionKey(topicPartition)} does not exist or has no leader; see "kontiki status"`,
      );
    const open = await openTransactions(connections.clients, partitions);
    const one = open.find((other) => other.startOffset === startOffset);
    if (one === undefined) {
      const starts = open.map((other) => other.startOffset).join(", ");
      throw new UserError(
        `no transaction is open in ${where}; ${starts === "" ? "the partition has no open transactions" : `the open transactions start at ${starts}`}`,
      );
    }
    const hanging = await hangingTransactions(client, connections, partitions);
    if (!hanging.some((other) => other.startOffset === startOffset))
      throw new UserError(
        `the transaction in ${where} is not hanging: its coordinator will end it. To abort it now, use its transactional id, which "kontiki transactions list --producer-id ${one.producerId}" shows`,
      );
    return one;
  };
  await requireAllIdsVisible(client, where);
  const { producerId } = await withAllBrokers(client, find);
  const isConfirmed = await ask(
    `The transaction in ${where}, of producer ${producerId}, is unknown to every coordinator. read_committed consumers will never see its records in this partition, even if it was committed in others.`,
  );
  if (!isConfirmed) throw new UserError(NOTHING);
  // A marker has no offset: if this transaction ended during the confirmation, it would abort the producer's next one.
  const found = await withAllBrokers(client, find);
  await withAllBrokers(client, async ({ clients }) => {
    const leader = clients.get(found.leader);
    if (leader === undefined)
      throw new Retriable(
        `broker ${found.leader}, which leads ${partitionKey(topicPartition)}, does not respond; ${CHECK_ADVICE}`,
      );
    await writeAbortMarker(leader, found, `cannot abort the transaction in ${where}`);
  });
  return {
    text: `aborted the transaction in ${where}`,
    data: { ...topicPartition, startOffset, producerId: found.producerId, aborted: true },
  };
}
