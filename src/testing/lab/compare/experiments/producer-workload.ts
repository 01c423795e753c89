/** Helpers for experiments on full brokers: a cluster with a client that produces continuously. */
import type { Found, Trial } from "../experiment-context.js";
import { until } from "../experiment-context.js";
import { NodeCluster } from "../node-cluster.js";
import { TOPICS, AllPartitionsProducer } from "../probe/all-partitions-producer.js";

const WARM_RECORDS = 50;

export interface Written {
  readonly cluster: NodeCluster;
  readonly writers: AllPartitionsProducer;
  readonly partitions: number;
}

export async function withWriters(
  trial: Trial,
  options: { readonly partitions: number; readonly everyMs: number; readonly isRelayed?: boolean },
  run: (written: Written) => Promise<Found>,
): Promise<Found> {
  const { partitions, everyMs, isRelayed = false } = options;
  const cluster = await NodeCluster.start(trial, isRelayed);
  const writers = new AllPartitionsProducer(trial.lab.world, cluster.brokers, partitions, everyMs);
  try {
    for (const topic of Object.values(TOPICS)) await cluster.createTopic(topic, partitions);
    await awaitInSync({ cluster, writers, partitions });
    writers.start();
    await until(trial.lab.world, { withinMs: 60_000 }, "the first records are acknowledged", () =>
      [...writers.all, ...writers.byLeader].every((one) => one.acknowledged.length >= WARM_RECORDS),
    );
    return await run({ cluster, writers, partitions });
  } finally {
    const stopped = writers.stop(); // pending requests end with the cluster
    await cluster.close();
    await stopped;
  }
}

/** Waits until every replica is in sync. */
export async function awaitInSync({ cluster, partitions }: Written): Promise<void> {
  for (const topic of Object.values(TOPICS)) await cluster.awaitInSync(topic, partitions);
}

/** Adds a note if any record acknowledged with acks=all was lost, which must never happen. */
export async function audited({ writers }: Written): Promise<Found> {
  const { byAll } = await writers.audit();
  return {
    measurements: [],
    notes: byAll === 0 ? [] : [`A BUG: ${byAll} records were lost that all in-sync replicas had acknowledged`],
  };
}
