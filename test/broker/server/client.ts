/** Helpers that connect Kontiki's own client to a test broker. */
import type { Cluster } from "../../../src/node/in-process-cluster.js";
import { openLog } from "../../../src/platform/host/logging/logger.js";
import { NO_RPC } from "../../../src/platform/host/rpc/no-rpc.js";
import { makeWorld, type HostWorld } from "../../../src/platform/host/create-real-world.js";
import { KafkaClient } from "../../../src/client/cluster/kafka-client.js";
import { createTopic } from "../../../src/tools/cluster/topics.js";

/** A real World for clients, without log output. */
export const clientWorld = (): HostWorld =>
  makeWorld({
    root: ".",
    syncClass: "data",
    rpc: NO_RPC,
    log: openLog({ level: "silent", write: () => undefined }),
    onHalt: () => undefined,
  });

/** An in-process cluster, or the port of an external cluster. */
type Place = Pick<Cluster, "bootstrap"> | number;

/** The port of the first broker. */
export const portOf = (place: Place): number =>
  typeof place === "number" ? place : Number(place.bootstrap[0]?.split(":")[1]);

/** Runs the callback with a new client, and closes the client afterwards. */
export async function withClient<T>(
  place: Place,
  run: (client: KafkaClient) => Promise<T>,
  timeoutMs = 10_000,
): Promise<T> {
  const world = clientWorld();
  const client = await KafkaClient.connect(world, [{ host: "127.0.0.1", port: portOf(place) }], timeoutMs);
  try {
    return await run(client);
  } finally {
    client.close();
    world.halt("done");
  }
}

export async function createTopics(
  place: Place,
  topics: readonly {
    readonly name: string;
    readonly configs: readonly { readonly name: string; readonly value: string }[];
  }[],
): Promise<void> {
  await withClient(place, async (client) => {
    for (const topic of topics)
      await createTopic(client, topic.name, {
        partitions: 1,
        replicas: 1,
        configs: topic.configs.map(({ name, value }) => [name, value] as const),
      });
  });
}
