/** `kontiki transactions list|describe`: transactional ids, their open transactions, and hanging ones. */
import { counted } from "../../platform/base/plurals.js";
import { table } from "../../platform/base/terminal-table.js";
import { durationText } from "../../platform/format/durations.js";
import { timeText } from "../../platform/format/times.js";
import { isOpen, type TransactionDescription, type TransactionFilters } from "../../client/admin/transactions.js";
import { type ClusterConnections, withAllBrokers } from "../../client/cluster/cluster-client.js";
import { concurrentFlatMap } from "../../client/cluster/concurrent-flat-map.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { partitionKey } from "../../client/cluster/topic-partition.js";
import type { CommandResult } from "../common/command-result.js";
import { describeTransactions, findTransaction, listTransactions } from "./query-coordinators.js";
import { hangingTransactions, type OpenTransaction, openTransactions, partitionsOf } from "./open-in-partitions.js";

/** @param note reports offline coordinators */
export function listAll(
  client: KafkaClient,
  filters: TransactionFilters,
  note: (text: string) => void = () => undefined,
): Promise<CommandResult> {
  return withAllBrokers(client, async (connections) => {
    const { found: listed, offline } = await listTransactions(connections, filters);
    const described = await describeTransactions(connections.clients, listed.filter(isOpen));
    const open = new Map(described.map((one) => [one.transactionalId, one]));
    const transactions = listed.map((one) => {
      const { startedMs = null, partitions = [] } = open.get(one.transactionalId) ?? {};
      return { ...one, startedMs, partitions: partitions.length };
    });
    const hanging = await hangingOnes(client, connections, filters);
    if (offline !== null) note(offline);
    const nowMs = client.connectOptions.clock.wallMs();
    const rows = transactions.map((one) => [
      one.transactionalId,
      one.state,
      one.producerId,
      one.coordinator,
      one.startedMs === null ? "-" : { figure: durationText(nowMs - one.startedMs) },
      one.startedMs === null ? "-" : one.partitions,
    ]);
    const text = [
      transactions.length === 0
        ? "no transactions"
        : table(["TRANSACTIONAL ID", "STATE", "PRODUCER", "COORDINATOR", "OPEN FOR", "PARTITIONS"], rows),
      ...(hanging.length === 0 ? [] : ["", hangingText(hanging, nowMs)]),
    ].join("\n");
    return { text, data: { transactions, hanging } };
  });
}

/** Hanging transactions have no id and no state, so a filter for either leaves them out. */
async function hangingOnes(
  client: KafkaClient,
  connections: ClusterConnections,
  { state, producerId, openFor, pattern }: TransactionFilters,
): Promise<readonly OpenTransaction[]> {
  if (state !== undefined || pattern !== undefined) return [];
  const untilMs = openFor === undefined ? Infinity : client.connectOptions.clock.wallMs() - openFor;
  const hanging = await hangingTransactions(client, connections, await partitionsOf(client, null));
  return hanging.filter((one) => (producerId?.includes(one.producerId) ?? true) && one.lastWriteMs <= untilMs);
}

function hangingText(hanging: readonly OpenTransaction[], nowMs: number): string {
  const [first] = hanging;
  const rows = hanging.map(({ topic, partition, startOffset, producerId, lastWriteMs }) => {
    const lastWrite = { figure: `${durationText(nowMs - lastWriteMs)} ago` };
    return [topic, partition, startOffset, producerId, lastWrite];
  });
  return [
    `${counted(hanging.length, "hanging transaction")}: open in a partition, and unknown to every coordinator. A hanging transaction blocks read_committed consumers. A transaction also appears here if you may not describe its transactional id.`,
    table(["TOPIC", "PARTITION", "START OFFSET", "PRODUCER", "LAST WRITE"], rows),
    `To abort a transaction: "kontiki transactions abort --topic ${first?.topic ?? ""} --partition ${first?.partition ?? 0} --start-offset ${first?.startOffset ?? 0}"`,
  ].join("\n");
}

export function describeOne(client: KafkaClient, transactionalId: string): Promise<CommandResult> {
  return withAllBrokers(client, async (connections) => {
    const found = await findTransaction(connections, transactionalId);
    const begun = await startOffsets(client, connections, found);
    const partitions = found.partitions.map((one) => ({ ...one, startOffset: begun.get(partitionKey(one)) ?? null }));
    const nowMs = client.connectOptions.clock.wallMs();
    const facts: readonly (readonly [string, string])[] = [
      ["producer", `${found.producerId}, epoch ${found.producerEpoch}`],
      ["coordinator", `broker ${found.coordinator}`],
      ["timeout", durationText(found.timeoutMs)],
      ...(found.startedMs === null
        ? []
        : [["open since", `${timeText(found.startedMs)}, for ${durationText(nowMs - found.startedMs)}`] as const]),
    ];
    const rows = partitions.map((one) => [one.topic, one.partition, one.startOffset ?? "-"]);
    const text = [
      `${transactionalId}  ${found.state}`,
      ...facts.map(([name, value]) => `  ${name.padEnd(11)}  ${value}`),
      ...(rows.length === 0 ? [] : [table(["TOPIC", "PARTITION", "START OFFSET"], rows)]),
    ].join("\n");
    return { text, data: { ...found, partitions } };
  });
}

/** The first offset of the transaction in each partition. A partition that was added but not written has none. */
async function startOffsets(
  client: KafkaClient,
  { clients }: ClusterConnections,
  { partitions, producerId }: TransactionDescription,
): Promise<ReadonlyMap<string, number>> {
  const wanted = new Set(partitions.map(partitionKey));
  const all = await concurrentFlatMap(new Set(partitions.map((one) => one.topic)), (topic) =>
    partitionsOf(client, topic),
  );
  const led = all.filter((one) => wanted.has(partitionKey(one)));
  const own = (await openTransactions(clients, led)).filter((one) => one.producerId === producerId);
  return new Map(own.map((one) => [partitionKey(one), one.startOffset]));
}
