/**
 * WriteTxnMarkers, versions 1-2: ends transactions in partitions that this broker leads. It is sent by transaction
 * coordinators, and by admin clients that abort a hanging transaction.
 *
 *   v2 the transaction version: from 2 on the marker has the producer's next epoch (KIP-890, KIP-1228)
 *
 * Kontiki's coordinators add the time of their decision in a tagged field, which becomes the timestamp of each marker,
 * so that a point-in-time restore never splits a transaction.
 *
 * Needs CLUSTER_ACTION or ALTER on the cluster, or the session token of another broker. Each partition has its own
 * error, which is NONE once the marker is committed. After a timeout the marker may still be committed later: the
 * sender retries, and a second marker changes nothing.
 */
import { errorCode, type ErrorName } from "../../../protocol/wire/errors.js";
import type { ReplicaManager } from "../../replication/replica-manager.js";
import { handler } from "../api-handler-wrapper.js";
import { RESPONSE_WITHIN_MS } from "../peers/transaction-marker-sender.js";

type TransactionEnd = Parameters<ReplicaManager["endTransaction"]>[1];

const EPOCH_RISES_SINCE = 2;

export const writeTxnMarkers = handler("WriteTxnMarkers", async (services, request, context) => {
  const { replicas, settings, world, peers } = services;
  const sender = peers.linkState(context.connection);
  const allowed =
    sender === "peer" ||
    (sender === "no-peer" && (context.could("cluster-action", "cluster") || context.may("alter", "cluster")));
  const linked = sender === "peer" ? { linkedMs: context.connection.sinceMs } : undefined;
  let expire = (_error: ErrorName): void => undefined;
  const timedOut = new Promise<ErrorName>((resolve) => (expire = resolve));
  const responseTimeoutMs = Math.min(
    settings.number("request.timeout.ms"),
    sender === "peer" ? RESPONSE_WITHIN_MS : Infinity,
  );
  const timer = world.clock.after(responseTimeoutMs, () => expire("REQUEST_TIMED_OUT"));
  const write = async (name: string, partitionIndex: number, end: TransactionEnd) => {
    const error = allowed
      ? await Promise.race([replicas.endTransaction({ topic: name, partition: partitionIndex }, end, linked), timedOut])
      : "CLUSTER_AUTHORIZATION_FAILED";
    return { partitionIndex, errorCode: errorCode(error) };
  };
  const markers = await Promise.all(
    request.markers.map(async ({ topics, transactionResult, transactionVersion, decidedMs, ...rest }) => {
      const end = {
        ...rest,
        commit: transactionResult,
        epochRises: transactionVersion >= EPOCH_RISES_SINCE,
        ...(sender === "peer" && decidedMs >= 0n && { decidedMs: Number(decidedMs) }),
      };
      const written = topics.map(async ({ name, partitionIndexes }) => ({
        name,
        partitions: await Promise.all(partitionIndexes.map((partition) => write(name, partition, end))),
      }));
      return { producerId: rest.producerId, topics: await Promise.all(written) };
    }),
  );
  timer.cancel();
  return { body: { markers } };
});
