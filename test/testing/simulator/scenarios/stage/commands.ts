/** Runs Kontiki's commands on the client's machine. */
import { KafkaClient } from "../../../../../src/client/cluster/kafka-client.js";
import { BROKER_PORT } from "../../../../../src/testing/simulator/cluster/node.js";
import type { scenario } from "./scenario.js";

type Actors = Parameters<Parameters<typeof scenario>[2]>[0];

export async function withClient<T>(
  { stage, client: { world } }: Pick<Actors, "stage" | "client">,
  command: (client: KafkaClient) => Promise<T>,
  timeoutMs = 60_000,
): Promise<T> {
  const client = await KafkaClient.connect(
    world,
    stage.cluster.nodes.map((node) => ({ host: node.machine.name, port: BROKER_PORT })),
    timeoutMs,
  );
  const result = await command(client);
  client.close();
  return result;
}
