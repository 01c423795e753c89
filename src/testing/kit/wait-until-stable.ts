/**
 * Waits for the cluster to settle before a test cluster method returns, so that the test continues from a stable state.
 */
import type { BrokerRole } from "../../node/broker-role.js";
import type { MetadataImage, PartitionImage } from "../../controller/metadata/image-interfaces.js";
import { effectiveMinIsr } from "../../controller/metadata/topic-settings.js";
import type { Replica } from "../../broker/replication/replica.js";
import type { SimulatedNodes } from "./simulated-nodes.js";

/** The timeout for settling, in simulated time. */
const SETTLE_MS = 15_000;
const CUT_OFF_MS = 5_000;

/**
 * Whether the cluster has converged:
 * - Running brokers have the same metadata.
 * - Other brokers are fenced, and are out of the ISR of every partition that has a leader.
 * - Every running replica is in sync, and leaders have committed all that they can.
 * - Coordinators have loaded their state.
 */
export function isSettled(nodes: SimulatedNodes): boolean {
  const { image, ready, running } = nodes;
  if (ready.length < running.length || ready.some(({ coordination }) => coordination.image.position !== image.position))
    return false;
  const runs = (id: number) => running.some((node) => node.id === id);
  if (image.brokers().some(({ id, fenced, stopping }) => (runs(id) ? fenced || stopping : !fenced))) return false;
  const led = new Set(ready.flatMap(committedAt));
  for (const { name, partition } of partitionsOf(image)) {
    const { leader, leaderEpoch, replicas, isr, elr, index } = partition;
    if (leader === null) {
      if ([...isr, ...elr].some(runs) || replicas.every(runs)) return false;
    } else if (!led.has(`${name}-${index} ${leaderEpoch}`) || replicas.some((id) => runs(id) !== isr.includes(id)))
      return false;
  }
  return ready.every(({ services }) =>
    [...services.groups.inspect(), ...services.transactions.inspect()].every(isLoaded),
  );
}

const isLoaded = ({ loaded }: { readonly loaded: boolean }): boolean => loaded;

/**
 * Returns the partitions that a broker leads, with their epochs, except those whose high watermark is about to advance.
 */
function committedAt({ services: { replicas, settings }, coordination: { image } }: BrokerRole): readonly string[] {
  const isStuck = ({ topic, partition: index }: Replica) => {
    const partition = image.topic(topic)?.partition(index) ?? null;
    return (
      partition !== null &&
      partition.isr.length < effectiveMinIsr(image, topic, partition.replicas.length, settings.defaults)
    );
  };
  return [...replicas.held]
    .filter((one) => one.role.name === "leader" && (one.highWatermark === one.log.end || isStuck(one)))
    .map(({ topic, partition, epoch }) => `${topic}-${partition} ${epoch}`);
}

export function* partitionsOf(
  image: MetadataImage,
): Generator<{ readonly name: string; readonly partition: PartitionImage }, void, void> {
  for (const topic of image.topics()) {
    for (let index = 0; index < topic.partitionCount; index++) {
      const partition = topic.partition(index);
      if (partition !== null) yield { name: topic.name, partition };
    }
  }
}

/** Waits for the cluster to settle. If faults prevent that, waits as long as settling would take without them. */
export async function settle(nodes: SimulatedNodes): Promise<void> {
  if (nodes.hasMajority) await nodes.until(() => isSettled(nodes), nodes.isCut ? CUT_OFF_MS : SETTLE_MS);
  else await nodes.run(0);
  nodes.forgetSequences();
  await nodes.letClientsNotice();
}
