/** Test clusters whose topic orders is tiered. */
import { listTopicOffsets } from "../../../src/client/admin/list-offsets.js";
import { withClusterClient } from "../../../src/client/cluster/cluster-client.js";
import type { Settings, TestCluster, TestClusterOptions } from "../../../src/testing.js";
import { withClient } from "../../broker/server/client.js";
import { client, cluster, producerOf } from "./stage.js";

export const tiered = (config: Settings = {}) => ({
  topics: { orders: { config: { "remote.storage.enable": true, ...config } } },
});

export const HISTORY = ["a", "b", "c", "d"];

/** A cluster that has `HISTORY` only in the bucket, in two segments. */
export async function withHistory(options: TestClusterOptions = {}) {
  const kafka = await cluster({ ...tiered(), ...options });
  const { send } = await producerOf(client(kafka));
  for (const values of [HISTORY.slice(0, 2), HISTORY.slice(2)]) {
    await send(values);
    await kafka.offload("orders");
  }
  return { kafka, send };
}

export const localStart = (kafka: TestCluster) =>
  withClient(kafka, (first) =>
    withClusterClient(first, async (all) => {
      await all.refresh(["orders"]);
      const starts = await all.atLeader({ topic: "orders", partition: 0 }, (leader) =>
        listTopicOffsets(leader, "orders", [0], "earliest-local"),
      );
      return starts.get(0);
    }),
  );
