/** `kontiki disks list`: lists the log directories of all brokers, and the replicas that are moving between them. */
import { table } from "../../platform/base/terminal-table.js";
import { silenceText } from "../../client/cluster/connection-error-messages.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { withConnections } from "../../client/cluster/cluster-client.js";
import { deletedEarlyNotesFor } from "../cluster/disk-pressure-deletions.js";
import { concurrentFlatMap } from "../../client/cluster/concurrent-flat-map.js";
import type { CommandResult } from "../common/command-result.js";
import { named } from "../../platform/format/lists.js";
import { quoted } from "../../platform/format/shell-quoting.js";
import { sizeText } from "../../platform/format/sizes.js";
import { partitionKey } from "../../client/cluster/topic-partition.js";
import { bytesOf, disksOf, type BrokerDisk } from "./describe-log-dirs.js";

const MOVES_SHOWN = 10;

export function listDisks(client: KafkaClient, note: (text: string) => void): Promise<CommandResult> {
  return withConnections(client, async (reached) => {
    const silence = silenceText(reached);
    if (silence !== null) note(silence);
    const down = reached.cluster.brokers.filter(({ isFenced }) => isFenced).map(({ brokerId }) => brokerId);
    if (down.length > 0) note(`${named("broker", down)} ${down.length === 1 ? "is" : "are"} down, and not listed`);
    const clients = [...reached.clients].sort(([a], [b]) => a - b);
    return disksReport(client, await concurrentFlatMap(clients, ([id, one]) => disksOf(one, id)));
  });
}

function disksReport(client: KafkaClient, disks: readonly BrokerDisk[]): CommandResult {
  const data = disks.map((disk) => ({
    broker: disk.broker,
    folder: disk.folder,
    state: disk.state,
    cordoned: disk.cordoned,
    failure: disk.failure,
    replicas: disk.failure === null ? disk.replicas.length : null,
    replicaBytes: disk.failure === null ? bytesOf(disk.replicas) : null,
    freeBytes: disk.freeBytes,
    totalBytes: disk.totalBytes,
    arriving: arrivals(disk, disks),
    deletedEarly: disk.deletedEarly,
  }));
  const size = (bytes: number | null) => (bytes === null ? "-" : { figure: sizeText(bytes) });
  const rows = data.map((one) => [
    one.broker,
    one.folder,
    [one.state, ...(one.cordoned ? ["cordoned"] : []), ...(one.deletedEarly.length > 0 ? ["deleted early"] : [])].join(
      ", ",
    ),
    one.replicas ?? "-",
    ...[one.replicaBytes, one.freeBytes, one.totalBytes].map(size),
  ]);
  const moves = data.flatMap(({ broker, folder: directory, arriving }) =>
    arriving.map(
      (one) =>
        `broker ${broker} is moving ${partitionKey(one)} to ${directory}: ${sizeText(one.copiedBytes)} of ${sizeText(one.bytes)}`,
    ),
  );
  const notes = [
    ...disks.flatMap(troubles),
    ...deletedEarlyNotesFor(
      client,
      disks.flatMap(({ deletedEarly }) => deletedEarly),
    ),
    ...moves.slice(0, MOVES_SHOWN),
    ...(moves.length > MOVES_SHOWN ? [`and ${moves.length - MOVES_SHOWN} more moves: --json lists all of them`] : []),
  ];
  const text = table(["BROKER", "FOLDER", "STATE", "REPLICAS", "DATA", "FREE", "SIZE"], rows);
  return { text: notes.length === 0 ? text : `${text}\n\n${notes.join("\n")}`, data };
}

function arrivals({ broker, arriving }: BrokerDisk, disks: readonly BrokerDisk[]) {
  if (arriving.length === 0) return [];
  const originals = disks.flatMap((disk) => (disk.broker === broker ? disk.replicas : []));
  const sizes = new Map(originals.map((one) => [partitionKey(one), one.bytes]));
  return arriving.map(({ topic, partition, bytes }) => ({
    topic,
    partition,
    copiedBytes: bytes,
    bytes: sizes.get(partitionKey({ topic, partition })) ?? bytes,
  }));
}

function troubles({ broker, folder: directory, failure, replicas }: BrokerDisk): readonly string[] {
  if (failure !== null)
    return [
      `broker ${broker} cannot use ${directory} (${failure}): mount or repair its disk and restart the broker, or mount an empty one and run "kontiki disks replace ${broker} ${quoted(directory)}"`,
    ];
  return replicas
    .filter(({ moveFailure }) => moveFailure !== null)
    .slice(0, MOVES_SHOWN)
    .map((one) => `broker ${broker} could not move ${partitionKey(one)}: ${one.moveFailure}`);
}
