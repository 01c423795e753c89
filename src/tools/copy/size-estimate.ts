/** Estimates how many bytes remain to be copied, and whether they fit on the target's disks. */
import { positionOf, positions } from "../backup/partition-offsets.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { Retriable } from "../../client/cluster/errors.js";
import type { Incoming, DiskSpaceResult } from "../disks/copy-restore-space-check.js";
import { partitionKey, type TopicPartition } from "../../client/cluster/topic-partition.js";
import { checkTargetDiskSpace } from "./disk-usage.js";
import type { Extent } from "./fetch-and-append-requests.js";
import type { ClusterClient } from "../../client/cluster/cluster-client.js";
import { grantAdvice, permissionFor } from "../../client/cluster/error-responses.js";
import { describeLogDirs, mayDescribeLogDirs, partitionSizes, retainedBytes } from "../../client/admin/log-dirs.js";
import type { TopicPlan } from "./prepare-target-topics.js";

interface Both {
  readonly source: ClusterClient;
  readonly target: ClusterClient;
}

/** Limits how long a leaderless partition can delay the estimate. */
const TIMEOUT_MS = 10_000;

export interface Needs {
  /** The bytes to copy for each partition, or null if the sizes are unknown. */
  readonly incoming: readonly Incoming[] | null;
  /** The number of offsets that the target lacks, by topic. Empty if the lookup failed. */
  readonly behind: ReadonlyMap<string, number>;
  readonly fault?: string;
}

/** Assumes that all offsets have the same size. Includes aborted records, but no tiered storage except Kontiki's. */
export function bytesLeft(source: Extent & { readonly bytes: number }, targetEnd: number): number {
  const left = source.end - Math.max(source.start, targetEnd);
  return left <= 0 ? 0 : Math.ceil((source.bytes * left) / (source.end - source.start));
}

/** Estimates the remaining work without changing either cluster. */
export function needsOf(both: Both, topics: readonly TopicPlan[]): Promise<Needs> {
  return lookUp(both, topics).catch((error: unknown) => {
    if (!(error instanceof Retriable)) throw error;
    return { incoming: null, behind: new Map(), fault: error.message };
  });
}

async function lookUp({ source, target }: Both, topics: readonly TopicPlan[]): Promise<Needs> {
  const all = topics.flatMap((of) =>
    Array.from({ length: of.partitions }, (_, partition) => ({ of, topic: of.name, partition })),
  );
  const atLeaders = <T>(side: ClusterClient, ones: readonly TopicPartition[], read: () => Promise<T>) =>
    side.anyBroker(() => side.refresh([...new Set(ones.map(({ topic }) => topic))], 0).then(read), TIMEOUT_MS);
  const existing = all.filter(({ of }) => of.settings === null);
  const targetEnds = await atLeaders(target, existing, () => positions(target, existing, "end"));
  return atLeaders(source, all, async () => {
    const [starts, ends] = [await positions(source, all, "start"), await positions(source, all, "end")];
    const sizes = new Map<number, ReadonlyMap<string, number> | null>();
    for (const leader of new Set(all.map((one) => source.leaderOf(one))))
      sizes.set(leader, await source.atBroker(leader, (client) => sizesAt(client, null)));
    const behind = new Map<string, number>();
    const incoming = all.map(({ of, ...where }): Incoming => {
      const [start, end] = [positionOf(starts, where).offset, positionOf(ends, where).offset];
      const targetEnd = targetEnds.get(partitionKey(where))?.offset ?? 0;
      const bytes = sizes.get(source.leaderOf(where))?.get(partitionKey(where)) ?? 0;
      behind.set(of.name, (behind.get(of.name) ?? 0) + Math.max(0, end - Math.max(start, targetEnd)));
      return {
        ...where,
        bytes: bytesLeft({ start, end, bytes }, targetEnd),
        replicas: of.replicas,
        isAtRisk: of.isAtRisk,
        isUploaded: of.isUploaded,
      };
    });
    return { incoming: [...sizes.values()].includes(null) ? null : incoming, behind };
  });
}

export async function checkDiskSpaceForCopy(
  { source, target }: Both,
  { incoming, behind, fault }: Needs,
): Promise<DiskSpaceResult> {
  if (incoming !== null) return checkTargetDiskSpace(target, incoming);
  if (fault !== undefined)
    return { is: "unknown", text: `${fault}; the target's disk space is not checked in advance` };
  if ([...behind.values()].every((offsets) => offsets === 0)) return { is: "enough" };
  const advice = grantAdvice(permissionFor(source, "DescribeLogDirs"));
  return {
    is: "unknown",
    text: `source: topic sizes are not available, so the target's disk space is not checked in advance${advice}`,
  };
}

/** @param only null for all partitions @returns sizes by `partitionKey`, or null if this user cannot read them */
export async function sizesAt(
  broker: KafkaClient,
  only: TopicPartition | null,
): Promise<ReadonlyMap<string, number> | null> {
  if (!(await mayDescribeLogDirs(broker))) return null;
  const { dirs } = await describeLogDirs(broker, only && [only]);
  return dirs.length > 0 ? partitionSizes(dirs, retainedBytes) : null;
}
