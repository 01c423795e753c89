/** `kontiki quotas` against a cluster. */
import { afterAll, beforeAll, expect, test } from "vitest";
import { startCluster, type Cluster } from "../../../src/node/in-process-cluster.js";
import { alterQuotas, deleteQuotas, listQuotas } from "../../../src/tools/access/quotas.js";
import type { KafkaClient } from "../../../src/client/cluster/kafka-client.js";
import { withClient } from "../../broker/server/client.js";

let cluster: Cluster;
beforeAll(async () => {
  cluster = await startCluster({ nodes: 1 });
});
afterAll(() => cluster.close());
const run = <T>(command: (client: KafkaClient) => Promise<T>) => withClient(cluster, command);

test("quotas are set individually, listed together, and deleted together", async () => {
  expect((await run(listQuotas)).text).toBe("no quotas");
  await run((client) => alterQuotas(client, { user: "alice" }, { producer_byte_rate: 10 * 2 ** 20 }));
  const more = await run((client) => alterQuotas(client, { user: "alice" }, { request_percentage: 50 }));
  expect(more.text).toBe("user alice: request time 50 %");
  await run((client) => alterQuotas(client, { user: null, "client-id": "shop" }, { consumer_byte_rate: 2 ** 20 }));
  await run((client) => alterQuotas(client, { ip: null }, { connection_creation_rate: 20 }));
  expect((await run(listQuotas)).text.split("\n")).toEqual([
    "FOR                         PRODUCE    FETCH  REQUEST TIME  CONNECTIONS",
    "each ip                           -        -             -         20/s",
    "each user, client-id shop         -  1 MiB/s             -            -",
    "user alice                 10 MiB/s        -          50 %            -",
  ]);
  expect((await run((client) => deleteQuotas(client, { user: "alice" }))).text).toBe(
    "deleted the quotas of user alice",
  );
  await expect(run((client) => deleteQuotas(client, { user: "alice" }))).rejects.toThrow("user alice has no quota");
  expect((await run(listQuotas)).data).toHaveLength(2);
});

test("a rejection by the cluster is reported with its reason", async () => {
  await expect(
    run((client) => alterQuotas(client, { ip: "no address" }, { connection_creation_rate: 1 })),
  ).rejects.toThrow(/^cannot change the quotas of ip no address: INVALID_REQUEST: ./);
});
