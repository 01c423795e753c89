/** Finds the open transaction that holds back a partition's last stable offset, and its start time. */
import { groupBy } from "../../platform/base/group-by.js";
import { isOpen, listTransactions } from "../../client/admin/transactions.js";
import { isAuthorized } from "../../client/cluster/authorized-operations.js";
import { withConnections } from "../../client/cluster/cluster-client.js";
import { concurrentFlatMap } from "../../client/cluster/concurrent-flat-map.js";
import { partitionKey } from "../../client/cluster/topic-partition.js";
import { describeTransactions } from "../transactions/query-coordinators.js";
import { hangingTransactions, type OpenTransaction, openTransactions } from "../transactions/open-in-partitions.js";
import type { LocatedPartition, TransactionFacts } from "./diagnosis-input-types.js";
import type { ClusterProbe } from "./cluster-probe.js";

/** The result is keyed by `partitionKey`. */
export async function holdingTransactions(
  probe: ClusterProbe,
  partitions: readonly LocatedPartition[],
): Promise<ReadonlyMap<string, TransactionFacts>> {
  const held = partitions.filter(({ offsets }) => offsets !== null && offsets.stable < offsets.end);
  const readable = held.filter(({ rights }) => isAuthorized(rights, "read"));
  if (readable.length < held.length)
    probe.unknown.add("the producer of the open transaction is not shown without READ on the topic");
  const open = await concurrentFlatMap(
    groupBy(readable, (one) => one.leader),
    async ([leader, led]) => (await probe.at(leader, (at) => openTransactions(new Map([[leader, at]]), led))) ?? [],
  );
  const oldest = [...groupBy(open, partitionKey).values()].flatMap((some) => some.slice(0, 1));
  if (oldest.length === 0) return new Map();

  const producerId = [...new Set(oldest.map((one) => one.producerId))];
  const coordinated = await concurrentFlatMap(probe.probes.keys(), async (id) => {
    const found = await probe.at(id, async (at) => {
      const { transactions } = await listTransactions(at, id, { producerId });
      return describeTransactions(new Map([[id, at]]), transactions.filter(isOpen));
    });
    return found ?? [];
  });
  const knownOf = (one: OpenTransaction) =>
    coordinated.find(
      (of) => of.producerId === one.producerId && of.partitions.some((at) => partitionKey(at) === partitionKey(one)),
    );
  const hanging = await hangingAmong(
    probe,
    oldest.filter((one) => knownOf(one) === undefined),
  );
  return new Map(
    oldest.map((one) => {
      const known = knownOf(one);
      const facts = {
        producerId: one.producerId,
        transactionalId: known?.transactionalId ?? null,
        sinceMs: known?.startedMs ?? one.lastWriteMs,
        timeoutMs: known?.timeoutMs ?? null,
        hangs: hanging.has(partitionKey(one)),
      };
      return [partitionKey(one), facts];
    }),
  );
}

/**
 * Detects hanging transactions. This requires all brokers to respond and an administrator's permissions, because
 * coordinators omit transactions that the user may not describe.
 */
async function hangingAmong(probe: ClusterProbe, suspects: readonly OpenTransaction[]): Promise<ReadonlySet<string>> {
  if (suspects.length === 0 || !probe.isWhole || !(await probe.first.may("alter"))) return new Set();
  const found = await probe.at("metadata", (broker) =>
    withConnections(broker, (connections) => hangingTransactions(broker, connections, suspects)),
  );
  return new Set(found?.map(partitionKey));
}
