/**
 * Runs an operator's commands from a separate machine in a simulated cluster while clients write. The history of all
 * clients is checked at the end.
 */
import { expect } from "vitest";
import { ClusterClient } from "../../src/client/cluster/cluster-client.js";
import { KafkaClient } from "../../src/client/cluster/kafka-client.js";
import {
  DescribeConfigsRequest,
  DescribeConfigsResponse,
} from "../../src/protocol/wire/messages/32-describe-configs.js";
import { watchInvariants } from "../../src/testing/simulator/invariants/all.js";
import type { Plan } from "../../src/testing/simulator/plan/plan-schema.js";
import type { Run } from "../../src/testing/simulator/run-types.js";
import { runPlan } from "../../src/testing/simulator/run-plan.js";
import { Workload } from "../../src/testing/simulator/workload/workload.js";
import type { SimWorld } from "../../src/testing/sim-host/sim-world.js";
import { clusterState } from "../../src/tools/reassign/cluster-state.js";

type ClientPlan = Plan["clients"][number];

export const producer = (topic: string, more: Partial<Extract<ClientPlan, { kind: "producer" }>> = {}): ClientPlan => ({
  kind: "producer",
  name: `writes ${topic}`,
  topic,
  acks: -1,
  idempotent: true,
  codec: "none",
  recordsPerBatch: 5,
  recordBytes: 400,
  everyMs: 200,
  inFlight: 5,
  requestTimeoutMs: 5_000,
  ...more,
});

export function plan(seed: string, nodes: number, more: Pick<Plan, "topics" | "clients">, forMs: number): Plan {
  return {
    version: 1,
    seed,
    nodes,
    phases: { faultsMs: forMs, coreMs: 0, healedMs: 60_000 },
    core: Array.from({ length: nodes }, (_, i) => i + 1),
    settings: { "offsets.topic.num.partitions": "4" },
    faults: [],
    ...more,
  };
}

/** Runs the simulation plan together with the operator's commands. */
export async function operated(one: Plan, operate: (client: KafkaClient, world: SimWorld, run: Run) => Promise<void>) {
  const ended: unknown[] = [];
  const workloads: Workload[] = [];
  const result = await runPlan(one, {
    workload: (run) => {
      const world = run.sim.machine("operator").start({ name: "operator" }).world({ role: "operator" });
      const work = async () => {
        await world.clock.sleep(8_000);
        const client = await KafkaClient.connect(world, run.cluster.bootstrap, 30_000);
        await operate(client, world, run);
        client.close();
      };
      world.clock.soon(() =>
        world.own(
          work().then(
            () => void ended.push("done"),
            (error: unknown) => void ended.push(error),
          ),
          "the operator's commands",
        ),
      );
      return (workloads[0] = new Workload(run, { keep: true }));
    },
    invariants: watchInvariants,
  });
  expect(ended).toEqual(["done"]);
  expect(result.violations).toEqual([]);
  const troubles = workloads.flatMap(({ oracle }) =>
    oracle.history.entries.flatMap((entry) =>
      entry.f === "write" && entry.type !== "invoke" && entry.type !== "ok" ? [entry.write.why] : [],
    ),
  );
  return { ...result, troubles };
}

/** The replicas and preferred leaders of each broker, and any remaining throttles. */
export async function shape(client: KafkaClient) {
  const talk = new ClusterClient(client);
  const { brokers, partitions } = await clusterState(talk);
  talk.close();
  const count = (of: (replicas: readonly number[]) => readonly number[]) =>
    brokers.map(({ id }) => partitions.filter(({ replicas }) => of(replicas).includes(id)).length);
  return {
    held: count((replicas) => replicas),
    cordoned: brokers.filter(({ isCordoned }) => isCordoned).map(({ id }) => id),
    factors: new Set(partitions.map(({ replicas }) => replicas.length)),
  };
}

/** Every throttle that is set, on brokers and topics. */
export async function throttles(client: KafkaClient): Promise<readonly string[]> {
  const talk = new ClusterClient(client);
  const { brokers, partitions } = await clusterState(talk);
  const topics = [...new Set(partitions.map(({ topic }) => topic))].map((resourceName) => ({
    resourceType: 2,
    resourceName,
    configurationKeys: null,
  }));
  const answers = [
    await talk.anyBroker((broker) =>
      broker.ask(DescribeConfigsRequest, DescribeConfigsResponse, { resources: topics }),
    ),
  ];
  for (const { id } of brokers) {
    const own = await talk.tryBroker(id, (broker) =>
      broker.ask(DescribeConfigsRequest, DescribeConfigsResponse, {
        resources: [{ resourceType: 4, resourceName: String(id), configurationKeys: null }],
      }),
    );
    if (own !== null) answers.push(own);
  }
  talk.close();
  const defaults = 5;
  return answers.flatMap(({ results }) =>
    results.flatMap(({ resourceName, configs }) =>
      configs.flatMap((one) =>
        one.name.includes(".throttled.") && one.configSource !== defaults ? [`${resourceName} ${one.name}`] : [],
      ),
    ),
  );
}
