// run.mjs also checks this file as shop.mts and shop.cts. The project has no Node type definitions.
import { startCluster, type Cluster } from "kontiki";
import type { ClusterOptions } from "kontiki/dist/app/cluster.js";
import { openQueue, QueueError, type Job } from "kontiki/queue";
import { startTestCluster, type Fault, type TestCluster } from "kontiki/testing";

export async function shop(options: ClusterOptions, fault: Fault): Promise<string | null> {
  const cluster: Cluster = await startCluster(options);
  await cluster.close();
  const kafka: TestCluster = await startTestCluster({ nodes: 3, topics: { orders: { partitions: 6 } } });
  kafka.fail(fault);
  // @ts-expect-error: the types are not `any`
  await kafka.advance(true);
  // @ts-expect-error: nor are these
  await startCluster({ coordination: "none" });
  return (await kafka.records("orders"))[0].value;
}

export async function mail(brokers: readonly string[]): Promise<Job | QueueError> {
  for await (const job of openQueue({ brokers, group: "mailers" }).take("mails")) {
    // @ts-expect-error: a job is not `any`
    await job.reject(job.json<{ size: number }>().size);
    if (await job.done()) return job;
  }
  return new QueueError("closed", "no job");
}
