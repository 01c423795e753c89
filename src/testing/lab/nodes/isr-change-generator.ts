/** Generates ISR changes as a leader would: by compare-and-set, with many partitions per request. */
import type { NodeId } from "../../../platform/base/branded-id-types.js";
import type { Coordination, IsrChange } from "../../../controller/coordination/broker-facing-interface.js";
import type { MetadataImage, PartitionImage } from "../../../controller/metadata/image-interfaces.js";

/** Returns up to `limit` partitions that `node` leads and that match `wanted`. */
export function ledBy(
  image: MetadataImage,
  node: NodeId,
  wanted: (partition: PartitionImage) => boolean,
  limit = Infinity,
): readonly PartitionImage[] {
  const found: PartitionImage[] = [];
  for (const topic of image.topics()) {
    for (let index = 0; index < topic.partitionCount; index++) {
      const partition = topic.partition(index);
      if (partition === null || partition.leader !== node || !wanted(partition)) continue;
      found.push(partition);
      if (found.length >= limit) return found;
    }
  }
  return found;
}

/** Replicas that could be in the ISR now. */
export function aliveReplicas(image: MetadataImage, { replicas }: PartitionImage): readonly NodeId[] {
  return replicas.filter((id) => image.broker(id)?.fenced === false);
}

export function isrChange(image: MetadataImage, partition: PartitionImage, isr: readonly NodeId[]): IsrChange {
  return {
    topicId: partition.topicId,
    partition: partition.index,
    leaderEpoch: partition.leaderEpoch,
    partitionEpoch: partition.partitionEpoch,
    isr: isr.map((id) => ({ id, brokerEpoch: image.broker(id)?.epoch ?? -1n })),
    recovered: partition.recovering,
  };
}

/**
 * Alternately shrinks and expands the partitions' ISRs until `goesOn` returns false.
 * @returns the numbers of accepted and rejected changes
 */
export async function shrinkAndGrow(
  coordination: Coordination,
  partitions: readonly PartitionImage[],
  goesOn: () => boolean,
): Promise<{ readonly taken: number; readonly refused: number }> {
  let taken = 0;
  let rejected = 0;
  let states = partitions;
  for (let turn = 0; goesOn() || turn % 2 === 1; turn++) {
    const { image } = coordination;
    const asked = states.map((one) => {
      const alive = aliveReplicas(image, one);
      const followers = alive.filter((id) => id !== one.leader);
      return isrChange(image, one, turn % 2 === 0 ? alive.filter((id) => id !== followers.at(-1)) : alive);
    });
    const outcomes = await coordination.alterIsr(asked);
    states = states.map((one, i) => {
      const outcome = outcomes[i];
      if (outcome?.ok !== true) {
        rejected++;
        // Continue from the local metadata image, which may be newer.
        return coordination.image.topicById(one.topicId)?.partition(one.index) ?? one;
      }
      taken++;
      const { isr, partitionEpoch, leaderEpoch } = outcome;
      return { ...one, isr, partitionEpoch, leaderEpoch };
    });
  }
  return { taken, refused: rejected };
}
