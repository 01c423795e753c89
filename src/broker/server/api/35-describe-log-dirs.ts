/**
 * DescribeLogDirs, versions 1-5: this broker's log directories, and the partitions in each with their sizes.
 *
 *   v3  an error for the whole response
 *   v4  the volume's size (KIP-827)
 *   v5  whether the directory is cordoned (KIP-1066)
 *
 * Needs DESCRIBE on the cluster. Stray logs are listed under their directory's name, since nothing else shows that they
 * take up space.
 */
import { groupBy } from "../../../platform/base/group-by.js";
import type { MetadataImage } from "../../../controller/metadata/image-interfaces.js";
import { errorCode } from "../../../protocol/wire/errors.js";
import type { CompactionState } from "../../replication/compaction/replica-compaction.js";
import type { EarlyDeletion } from "../../replication/disks/early-deletions.js";
import type { Replica } from "../../replication/replica.js";
import { handler } from "../api-handler-wrapper.js";
import type { BrokerServices } from "../api-handler-dependencies.js";

type Named = { readonly topic: string; readonly partition: number };

const keyOf = ({ topic, partition }: Named) => `${topic}/${partition}`;

export const describeLogDirs = handler("DescribeLogDirs", async (services, request, context) => {
  const { replicas, coordination, world } = services;
  if (!context.may("describe", "cluster")) return { body: { errorCode: errorCode("CLUSTER_AUTHORIZATION_FAILED") } };
  const named = request.topics?.flatMap(({ topic, partitions }) =>
    partitions.map((partition) => keyOf({ topic, partition })),
  );
  const wanted = named === undefined ? null : new Set(named);
  const isWanted = (one: Named) => wanted === null || wanted.has(keyOf(one));
  const held = () =>
    request.topics === null ? replicas.held : namedReplicas(replicas, coordination.image, request.topics);
  const directories = await replicas.describeDirectories(request.topics === null ? undefined : held);
  const takenOver = new Set<string>();
  const { keepsKafkaFiles } = services.reporting;
  for (const { path, failure } of directories)
    if (keepsKafkaFiles !== undefined && failure === null && (await keepsKafkaFiles(path))) takenOver.add(path);
  const futures = groupBy([...replicas.moves.futures()].filter(isWanted), ({ path }) => path);
  const compaction = new Map<string, ReturnType<typeof compactionFields>[]>();
  const moveFailures = new Map<string, string>();
  const remoteBytes = new Map<string, bigint>();
  const uploadedBytes = new Map<string, bigint>();
  await world.slices.forEach("DescribeLogDirs", held(), (replica) => {
    for (const one of replicas.compaction.states([replica])) compaction.set(keyOf(one), [compactionFields(one)]);
    if (replica.tier !== null) remoteBytes.set(keyOf(replica), BigInt(replica.tier.row.bytes));
    if (replica.tier !== null)
      uploadedBytes.set(keyOf(replica), bytesBelow(replica, services.tier.deletableEnd(replica)));
    const failure = replicas.moves.failureOf(replica);
    if (failure !== null) moveFailures.set(keyOf(replica), failure);
  });

  const results = directories.map(({ path: logDir, failure, ...directory }) => {
    if (failure !== null) return { logDir, errorCode: errorCode("KAFKA_STORAGE_ERROR"), failure };
    const logs = [
      ...directory.replicas.map((one) =>
        Object.assign(logFields(one), {
          damagedFrom: BigInt(one.corruptFrom ?? -1),
          awaitsProducersFrom: one.awaited.map((holder) => (holder === "bucket" ? -1 : holder)),
          compaction: compaction.get(keyOf(one)) ?? [],
          remoteBytes: remoteBytes.get(keyOf(one)) ?? -1n,
          uploadedBytes: uploadedBytes.get(keyOf(one)) ?? 0n,
          moveFailure: moveFailures.get(keyOf(one)) ?? null,
        }),
      ),
      ...(futures.get(logDir) ?? []).map((one) => ({ ...logFields(one), isFutureKey: true })),
    ];
    const topics = Array.from(
      groupBy(logs, ({ topic }) => topic),
      ([name, partitions]) => ({ name, partitions }),
    );
    const strays = directory.strays.map(({ name, bytes }) => ({
      name,
      partitions: [{ partitionSize: BigInt(bytes) }],
    }));
    return {
      logDir,
      topics: [...topics, ...strays],
      totalBytes: BigInt(directory.totalBytes),
      usableBytes: BigInt(directory.freeBytes),
      isCordoned: replicas.directories.isCordoned(logDir),
      level: directory.level,
      reserveBytes: BigInt(directory.reserveBytes),
      keepsKafkaFiles: takenOver.has(logDir),
      deletedEarly: replicas.pressure
        .deletedEarly(logDir)
        .filter(isWanted)
        .map((one) => deletionFields(one, world.clock.wallMs())),
    };
  });
  return { body: { results, scrub: [scrubFields(replicas, world.clock.wallMs())] } };
});

function scrubFields({ scrubber, repairs }: BrokerServices["replicas"], nowMs: number) {
  const { isEnabled, fraction, last } = scrubber.status;
  return {
    isEnabled,
    percent: fraction === null ? -1 : Math.min(99, Math.floor(100 * fraction)),
    lastAgeMs: BigInt(last === null ? -1 : Math.max(0, nowMs - last.endedMs)),
    lastBytes: BigInt(last?.bytes ?? 0),
    lastTookMs: BigInt(last?.tookMs ?? 0),
    repairs: BigInt(repairs.counts.repaired),
    failedRepairs: BigInt(repairs.counts.failed),
  };
}

/** Uses direct lookups, so that a request for a few replicas is cheap on a broker with 100,000. */
function namedReplicas(
  replicas: BrokerServices["replicas"],
  image: MetadataImage,
  topics: readonly { readonly topic: string; readonly partitions: readonly number[] }[],
) {
  return new Set(
    topics.flatMap(({ topic, partitions }) => {
      const id = image.topic(topic)?.id;
      return id === undefined ? [] : partitions.flatMap((partition) => replicas.replica(id, partition) ?? []);
    }),
  );
}

const bytesBelow = ({ log }: Replica, end: number) =>
  BigInt(log.segments.reduce((sum, { next, bytes }) => sum + (next <= end ? bytes : 0), 0));

function logFields({ topic, partition, bytes, lag }: Named & { readonly bytes: number; readonly lag: number }) {
  return { topic, partitionIndex: partition, partitionSize: BigInt(bytes), offsetLag: BigInt(lag) };
}

function deletionFields(one: EarlyDeletion & Named, nowMs: number) {
  const ageMs = (atMs: number) => BigInt(Math.max(0, Math.round(nowMs - atMs)));
  return {
    ...{ topic: one.topic, partition: one.partition, from: BigInt(one.from), to: BigInt(one.to) },
    ...{ records: BigInt(one.records), bytes: BigInt(one.bytes) },
    ...{ firstAgeMs: ageMs(one.firstMs), lastAgeMs: ageMs(one.lastMs) },
  };
}

function compactionFields({ cleanBytes, dirtyBytes, heldBytes, heldBy, failed }: CompactionState) {
  return {
    cleanBytes: BigInt(cleanBytes),
    dirtyBytes: BigInt(dirtyBytes),
    heldBytes: BigInt(heldBytes),
    heldBy,
    failed,
  };
}
