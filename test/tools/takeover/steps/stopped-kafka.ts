/** The files of a small KRaft-based Kafka cluster that was shut down cleanly, on simulated disks. */
import { concatBytes } from "../../../../src/platform/base/bytes.js";
import { uuid } from "../../../../src/platform/base/branded-id-types.js";
import { buildBatch } from "../../../../src/protocol/records/build-batch.js";
import * as kraft from "../../../../src/protocol/wire/internal/kraft-metadata.js";
import type { Encoded } from "../../../../src/protocol/wire/message.js";
import type { Machine } from "../../../../src/testing/sim-host/machine.js";

export const CLUSTER_ID = "Nap71sKafkaClusterIdAA";
export const TOPIC = "orders";
export const TOPIC_ID = uuid("T3JkZXJzVG9waWNJZDAwMA");
const SCHEMAS_ID = uuid("U2NoZW1hc1RvcGljSWQwMA");
const EPOCH = 2;
/** Each log has a closed segment, which is linked, and an active one. */
const SEGMENT_RECORDS = 2;

export interface KafkaNode {
  readonly id: number;
  readonly folders: readonly string[];
  /** The replicas of each partition. */
  readonly replicas: readonly (readonly number[])[];
  /** The number of records in each partition. */
  readonly records: number;
  readonly clusterId?: string;
  /** Makes the topic tiered, which a takeover rejects. */
  readonly isTiered?: boolean;
  /** Adds an empty `_schemas` with the replicas of partition 0. */
  readonly hasSchemas?: boolean;
}

export const valueAt = (partition: number, offset: number): string => `record ${offset} of ${partition}`;

/** Calling this again with more records simulates that Kafka has run again. */
export function writeKafka({ disk, clock }: Machine, node: KafkaNode): void {
  const { id, folders, replicas, records, clusterId = CLUSTER_ID } = node;
  const write = (path: string, content: string | Uint8Array) => disk.replaceFile(path, Buffer.from(content));
  const segment = (base: number) => `${String(base).padStart(20, "0")}.log`;
  const timestamp = clock.wallMs(0);
  const batch = (baseOffset: number, value: Uint8Array) =>
    buildBatch([{ key: null, value, timestamp }], { baseOffset, leaderEpoch: EPOCH });

  for (const [index, folder] of folders.entries()) {
    const own = [...replicas.keys()].filter((p) => replicas[p]?.includes(id) === true && p % folders.length === index);
    write(
      `${folder}/meta.properties`,
      `#\n#Mon Jan 05 10:00:00 UTC 2026\ncluster.id=${clusterId}\nnode.id=${id}\nversion=1\n`,
    );
    write(`${folder}/.kafka_cleanshutdown`, '{"version":0,"brokerEpoch":7}');
    for (const name of ["recovery-point", "replication"])
      write(
        `${folder}/${name}-offset-checkpoint`,
        `0\n${own.length}\n${own.map((p) => `${TOPIC} ${p} ${records}\n`).join("")}`,
      );
    for (const p of own) {
      const log = `${folder}/${TOPIC}-${p}`;
      const batches = Array.from({ length: records }, (_, offset) => batch(offset, Buffer.from(valueAt(p, offset))));
      write(`${log}/partition.metadata`, `version: 0\ntopic_id: ${TOPIC_ID}`);
      write(`${log}/leader-epoch-checkpoint`, `0\n1\n${EPOCH} 0\n`);
      write(`${log}/${segment(0)}`, concatBytes(batches.slice(0, SEGMENT_RECORDS)));
      write(`${log}/${segment(SEGMENT_RECORDS)}`, concatBytes(batches.slice(SEGMENT_RECORDS)));
    }
  }
  if (node.hasSchemas === true)
    write(`${folders[0]}/_schemas-0/partition.metadata`, `version: 0\ntopic_id: ${SCHEMAS_ID}`);
  const metadata = metadataRecords(node).map((value, offset) => batch(offset, value));
  write(`${folders[0]}/__cluster_metadata-0/${segment(0)}`, concatBytes(metadata));
}

function metadataRecords({ replicas, isTiered = false, hasSchemas = false }: KafkaNode): readonly Uint8Array[] {
  const framed = (type: number, { parts }: Encoded) => concatBytes([Uint8Array.of(1, type, 0), ...parts]);
  const key = new Uint8Array(32).fill(7);
  const credential = { name: "alice", mechanism: 1, salt: key, storedKey: key, serverKey: key, iterations: 4096 };
  const tiered = { resourceType: 2, resourceName: TOPIC, name: "remote.storage.enable", value: "true" };
  const partition = (ids: readonly number[], partitionId: number, topicId = TOPIC_ID) => {
    const state = { replicas: ids, isr: ids, removingReplicas: [], addingReplicas: [], leader: ids[0] ?? -1 };
    const epochs = { leaderEpoch: EPOCH, partitionEpoch: 5 };
    return framed(3, kraft.PartitionRecord.encode({ partitionId, topicId, ...state, ...epochs }, 0));
  };
  return [
    framed(12, kraft.FeatureLevelRecord.encode({ name: "metadata.version", featureLevel: 21 }, 0)),
    framed(11, kraft.UserScramCredentialRecord.encode(credential, 0)),
    framed(2, kraft.TopicRecord.encode({ name: TOPIC, topicId: TOPIC_ID }, 0)),
    ...replicas.map((ids, index) => partition(ids, index)),
    ...(hasSchemas
      ? [
          framed(2, kraft.TopicRecord.encode({ name: "_schemas", topicId: SCHEMAS_ID }, 0)),
          partition(replicas[0] ?? [], 0, SCHEMAS_ID),
        ]
      : []),
    ...(isTiered ? [framed(4, kraft.ConfigRecord.encode(tiered, 0))] : []),
  ];
}
