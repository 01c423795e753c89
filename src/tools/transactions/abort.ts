/**
 * `kontiki transactions abort`. By id: the coordinator fences the producer and aborts its transaction, as after a timeout. By partition and offset: the leader gets the
 * abort marker that no coordinator will send.
 */
import { errorName } from "../../protocol/wire/errors.js";
import { InitProducerIdRequest, InitProducerIdResponse } from "../../protocol/wire/messages/22-init-producer-id.js";
import { WriteTxnMarkersRequest, WriteTxnMarkersResponse } from "../../protocol/wire/messages/27-write-txn-markers.js";
import { counted } from "../../platform/base/counted.js";
import { CHECK_ADVICE } from "../../client/cluster/fault-text.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { UserError, Retriable } from "../../client/cluster/errors.js";
import { errorOf } from "../../client/cluster/missing-right.js";
import { withAllBrokers } from "../../client/cluster/cluster-client.js";
import { PAUSE_MS } from "../../client/cluster/topic-leaders.js";
import type { Ask } from "../common/operator.js";
import { durationText } from "../../platform/format/durations.js";
import type { CommandResult } from "../common/result.js";
import { partitionKey, type TopicPartition } from "../../client/cluster/topic-partition.js";
import { findTransaction } from "./coordinated.js";
import { hangingTransactions, openTransactions, partitionsOf } from "./open-in-partitions.js";

/** Longer than writing the markers takes while all leaders are available. */
const ABORTED_MS = 30_000;
const NOTHING = "nothing was aborted";

export async function abortById(client: KafkaClient, transactionalId: string, ask: Ask): Promise<CommandResult> {
  const found = await withAllBrokers(client, (connections) => findTransaction(connections, transactionalId));
  const { state, partitions, startedMs, timeoutMs } = found;
  if (state === "PrepareCommit")
    throw new UserError(
      `${transactionalId} is being committed, which cannot be undone: markers are missing in ${partitions.map(partitionKey).join(", ")}; "kontiki status" shows partitions without a leader`,
    );
  if (state !== "Ongoing" && state !== "PrepareAbort")
    throw new UserError(`${transactionalId} has no open transaction: its state is ${state}`);
  const openFor = startedMs === null ? "" : `, open for ${durationText(client.reach.clock.wallMs() - startedMs)}`;
  const isConfirmed = await ask(
    `The transaction of ${transactionalId}${openFor}, has written to ${counted(partitions.length, "partition")}: ${partitions.map(partitionKey).join(", ")}. read_committed consumers will never see its records. If its producer still runs, it is fenced and has to be restarted.`,
  );
  if (!isConfirmed) throw new UserError(NOTHING);
  await fence(client, transactionalId, found.coordinator, timeoutMs);
  return {
    text: `aborted the transaction of ${transactionalId} in ${counted(partitions.length, "partition")}`,
    data: { transactionalId, aborted: true, partitions },
  };
}

/** InitProducerId aborts the transaction of an earlier producer with this id. The new producer id is not used. */
async function fence(client: KafkaClient, transactionalId: string, coordinator: number, timeoutMs: number) {
  const { clock } = client.reach;
  for (const untilMs = clock.nowMs() + ABORTED_MS; clock.nowMs() < untilMs; await clock.sleep(PAUSE_MS)) {
    const answer = await withAllBrokers(client, async ({ clients }) => {
      const value = { transactionalId, transactionTimeoutMs: timeoutMs };
      const found = await clients.get(coordinator)?.ask(InitProducerIdRequest, InitProducerIdResponse, value);
      if (found !== undefined) return found;
      throw new Retriable(`broker ${coordinator}, its coordinator, does not answer; ${CHECK_ADVICE}`);
    });
    if (answer.errorCode === 0) return;
    if (errorName(answer.errorCode) !== "CONCURRENT_TRANSACTIONS")
      throw errorOf(`cannot abort ${transactionalId}`, answer);
  }
  throw new UserError(
    `${transactionalId} is being aborted, and markers are still missing; "kontiki transactions describe ${transactionalId}" shows where`,
  );
}

export async function abortHanging(
  client: KafkaClient,
  place: TopicPartition,
  startOffset: number,
  ask: Ask,
): Promise<CommandResult> {
  const where = `${partitionKey(place)} from offset ${startOffset}`;
  const found = await withAllBrokers(client, async (connections) => {
    const partitions = (await partitionsOf(client, place.topic)).filter((one) => one.partition === place.partition);
    if (partitions.length === 0)
      throw new UserError(`there is no partition ${partitionKey(place)}, or it has no leader; see "kontiki status"`);
    const open = await openTransactions(connections.clients, partitions);
    const one = open.find((other) => other.startOffset === startOffset);
    if (one === undefined) {
      const starts = open.map((other) => other.startOffset).join(", ");
      throw new UserError(
        `no transaction is open in ${where}; ${starts === "" ? "none is open in that partition" : `those that are begin at ${starts}`}`,
      );
    }
    const hanging = await hangingTransactions(client, connections, partitions);
    if (!hanging.some((other) => other.startOffset === startOffset))
      throw new UserError(
        `the transaction in ${where} does not hang: its coordinator will end it. "kontiki transactions list --producer-id ${one.producerId}" shows its transactional id, by which it can be aborted`,
      );
    return one;
  });
  const isConfirmed = await ask(
    `The transaction in ${where}, of producer ${found.producerId}, is unknown to every coordinator. read_committed consumers will never see its records in this partition, even if it was committed in others.`,
  );
  if (!isConfirmed) throw new UserError(NOTHING);
  await withAllBrokers(client, async ({ clients }) => {
    const { producerId, producerEpoch, coordinatorEpoch, leader } = found;
    const answer = await clients.get(leader)?.ask(WriteTxnMarkersRequest, WriteTxnMarkersResponse, {
      markers: [
        {
          producerId: BigInt(producerId),
          producerEpoch,
          coordinatorEpoch: Math.max(0, coordinatorEpoch),
          transactionResult: false,
          topics: [{ name: place.topic, partitionIndexes: [place.partition] }],
        },
      ],
    });
    const marked = answer?.markers[0]?.topics[0]?.partitions[0];
    if (marked === undefined)
      throw new Retriable(`broker ${leader}, which leads ${partitionKey(place)}, does not answer; ${CHECK_ADVICE}`);
    if (marked.errorCode !== 0) throw errorOf(`cannot abort the transaction in ${where}`, marked);
  });
  return {
    text: `aborted the transaction in ${where}`,
    data: { ...place, startOffset, producerId: found.producerId, aborted: true },
  };
}
