/** The disks of a broker as DescribeLogDirs has them, and how people name one. */
import { errorName } from "../../protocol/wire/errors.js";
import { DescribeLogDirsRequest, DescribeLogDirsResponse } from "../../protocol/wire/messages/35-describe-log-dirs.js";
import { refusalOf } from "../../client/cluster/missing-right.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { UserError } from "../../client/cluster/errors.js";
import { type DeletedEarly, deletedEarlyIn } from "../cluster/deleted-early.js";
import type { TopicPartition } from "../../client/cluster/topic-partition.js";

export interface DiskReplica extends TopicPartition {
  readonly bytes: number;
}

export interface BrokerDisk {
  readonly broker: number;
  readonly folder: string;
  readonly state: "ok" | "nearly full" | "full" | "failed";
  readonly cordoned: boolean;
  /** Why it has failed. */
  readonly failure: string | null;
  /** Null if unknown. */
  readonly freeBytes: number | null;
  readonly totalBytes: number | null;
  readonly replicas: readonly (DiskReplica & { readonly moveFailure: string | null })[];
  /** Copies of replicas on the broker's other disks, which will replace them. */
  readonly arriving: readonly DiskReplica[];
  readonly deletedEarly: readonly DeletedEarly[];
}

const STATES: { readonly [level: string]: BrokerDisk["state"] } = {
  near: "nearly full",
  reserve: "full",
  none: "full",
};

/** @param of null: all partitions. @throws UserError */
export async function disksOf(
  client: KafkaClient,
  broker: number,
  of: readonly { readonly topic: string; readonly partitions: readonly number[] }[] | null = null,
): Promise<readonly BrokerDisk[]> {
  const answer = await client.ask(DescribeLogDirsRequest, DescribeLogDirsResponse, { topics: of });
  if (answer.errorCode !== 0) throw refusalOf(`cannot list the disks of broker ${broker}`, answer, "DescribeLogDirs");
  return answer.results.map((one): BrokerDisk => {
    const logs = one.topics
      .filter(({ name }) => !/\.[0-9a-f]{32}-stray$/.test(name))
      .flatMap(({ name: topic, partitions }) => partitions.map((log) => ({ topic, ...log })));
    const replicaOf = ({ topic, partitionIndex: partition, partitionSize }: (typeof logs)[number]) => ({
      topic,
      partition,
      bytes: Number(partitionSize),
    });
    return {
      broker,
      folder: one.logDir,
      state: one.errorCode === 0 ? (STATES[one.level] ?? "ok") : "failed",
      cordoned: one.isCordoned,
      failure: one.errorCode === 0 ? null : (one.failure ?? errorName(one.errorCode)),
      freeBytes: one.usableBytes < 0n ? null : Number(one.usableBytes),
      totalBytes: one.totalBytes < 0n ? null : Number(one.totalBytes),
      replicas: logs.flatMap((log) => (log.isFutureKey ? [] : { ...replicaOf(log), moveFailure: log.moveFailure })),
      arriving: logs.flatMap((log) => (log.isFutureKey ? replicaOf(log) : [])),
      deletedEarly: deletedEarlyIn(broker, one),
    };
  });
}

/** @param folder as in the broker's `log.dirs`; a shell completes it with a slash. @throws UserError */
export function diskNamed(disks: readonly BrokerDisk[], broker: number, folder: string): BrokerDisk {
  const plain = (path: string) =>
    path
      .trim()
      .replace(/[\\/]+/g, "/")
      .replace(/(.)\/$/, "$1");
  const disk = disks.find((one) => plain(one.folder) === plain(folder));
  if (disk !== undefined) return disk;
  throw new UserError(
    `broker ${broker} has no folder ${folder} in log.dirs; it has ${disks.map((one) => one.folder).join(", ")}`,
  );
}

export const bytesOf = (replicas: readonly DiskReplica[]): number => replicas.reduce((sum, one) => sum + one.bytes, 0);
