/** An operator can remove every dynamic setting and quota, however restrictive it is. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { IGNORE_DYNAMIC } from "../../../src/broker/server/quotas/connection-limit-lockout-prevention.js";
import { incrementalAlterConfigs } from "../../../src/client/admin/configs.js";
import { alterClientQuotas } from "../../../src/client/admin/quotas.js";
import type { KafkaClient } from "../../../src/client/cluster/kafka-client.js";
import { BROKER_SETTINGS } from "../../../src/controller/metadata/broker-settings.js";
import { type Cluster, type ClusterOptions, startCluster } from "../../../src/node/in-process-cluster.js";
import { withClient } from "./client.js";

type Configs = readonly (readonly [name: string, value: string | null])[];

async function start(options: ClusterOptions): Promise<Cluster> {
  const cluster = await startCluster(options);
  onTestFinished(() => cluster.close());
  return cluster;
}

const alter = async (client: KafkaClient, configs: Configs) =>
  (await incrementalAlterConfigs(client, [{ type: "broker", name: "", configs }]))[0].error;
const removalOf = (configs: Configs): Configs => configs.map(([name]) => [name, null]);
const connects = (cluster: Cluster) => withClient(cluster, async () => true, 300).catch(() => false);

test("the lowest values of all settings and quotas that are not connection limits can be removed", async () => {
  const cluster = await start({});
  const lowest: Configs = BROKER_SETTINGS.filter(
    ({ name, update, min }) => update === "cluster-wide" && min !== undefined && !name.startsWith("max.connection"),
  ).map(({ name, min }) => [name, String(min)]);
  const values = {
    producer_byte_rate: 1,
    consumer_byte_rate: 1,
    request_percentage: 1e-9,
    controller_mutation_rate: 1e-9,
  };
  await withClient(cluster, async (client) => {
    expect(await alter(client, lowest)).toBe("NONE");
    expect(await alterClientQuotas(client, [{ entity: { user: null }, values }])).toMatchObject([{ error: "NONE" }]);
  });
  expect(await withClient(cluster, (client) => alter(client, removalOf(lowest)))).toBe("NONE");
});

test("a broker that ignores dynamic connection limits admits an operator who was locked out by them", async () => {
  const data = mkdtempSync(join(tmpdir(), "kontiki-"));
  onTestFinished(() => rmSync(data, { recursive: true, force: true }));
  const limits: Configs = [
    ["max.connections", "1"],
    ["listener.name.plaintext.max.connection.creation.rate", "1"],
    ["max.connections.per.ip.overrides", "127.0.0.1:0"],
  ];
  const locked = await start({ data });
  await withClient(locked, async (client) => {
    const quota = { entity: { ip: null }, values: { connection_creation_rate: 1 } };
    expect(await alterClientQuotas(client, [quota])).toMatchObject([{ error: "NONE" }]);
    expect(await alter(client, limits)).toBe("NONE");
  });
  await vi.waitFor(async () => expect(await connects(locked)).toBe(false), 10_000);
  await locked.close();

  const opened = await start({ data, settings: { [IGNORE_DYNAMIC]: true } });
  await withClient(opened, async (client) => {
    const others = Array.from({ length: 30 }, () => withClient(opened, async () => true));
    expect(await Promise.all(others)).not.toContain(false);
    expect(await alter(client, removalOf(limits))).toBe("NONE");
  });
});
