/** `kontiki.advertise.dialled` on real nodes. */
import { connect as connectTls } from "node:tls";
import { once } from "node:events";
import { afterEach, expect, test } from "vitest";
import { KafkaClient } from "../../src/client/cluster/kafka-client.js";
import { check } from "../../src/tools/cluster/check-connectivity.js";
import { machineName } from "../../src/platform/host/process/canonical-hostname.js";
import {
  FindCoordinatorRequest,
  FindCoordinatorResponse,
} from "../../src/protocol/wire/messages/10-find-coordinator.js";
import {
  DescribeClusterRequest,
  DescribeClusterResponse,
} from "../../src/protocol/wire/messages/60-describe-cluster.js";
import { clientWorld } from "../broker/server/client.js";
import { Authority } from "../protocol/security/certificates.js";
import { ProcessCluster } from "./cluster.js";

const closing: (() => unknown)[] = [];
afterEach(async () => {
  for (const close of closing.splice(0).reverse()) await close();
});

/** @param advertised the host in advertised.listeners */
async function start(nodes: number, advertised: string, more = {}): Promise<number> {
  const settings = { "kontiki.advertise.dialled": "true", "offsets.topic.num.partitions": "1", ...more };
  const cluster = await ProcessCluster.start(nodes, settings, "raft", (id, { ports, controllerPorts }) => ({
    listeners: `PLAINTEXT://0.0.0.0:${ports[id - 1]},CONTROLLER://127.0.0.1:${controllerPorts[id - 1]}`,
    "advertised.listeners": `PLAINTEXT://${advertised}:${ports[id - 1]}`,
  }));
  closing.push(() => cluster.close());
  return cluster.ports[0] ?? 0;
}

async function connect(port: number): Promise<KafkaClient> {
  const world = clientWorld();
  closing.push(() => world.halt("done"));
  return KafkaClient.connect(world, [{ host: "127.0.0.1", port }], 10_000);
}

const hostsOf = async (client: KafkaClient) => (await client.metadata([])).brokers.map(({ host }) => host);

test("responses advertise the address that the client connected to, and the check command reports that", async () => {
  const client = await connect(await start(1, ""));
  expect(await hostsOf(client)).toEqual(["127.0.0.1"]);
  expect((await client.ask(DescribeClusterRequest, DescribeClusterResponse, {})).brokers).toMatchObject([
    { host: "127.0.0.1" },
  ]);
  const find = async () =>
    (await client.ask(FindCoordinatorRequest, FindCoordinatorResponse, { coordinatorKeys: ["g"] })).coordinators[0];
  await expect.poll(find, { timeout: 20_000 }).toMatchObject({ errorCode: 0, host: "127.0.0.1" });
  expect(await check(client)).toMatchObject({ exitCode: 0, data: { listener: "PLAINTEXT", dialled: true } });
});

test("a configured advertised address takes precedence", async () => {
  expect(await hostsOf(await connect(await start(1, "localhost")))).toEqual(["localhost"]);
});

test("with the setting disabled, the machine's host name is advertised", async () => {
  const port = await start(1, "", { "kontiki.advertise.dialled": "false" });
  expect(await hostsOf(await connect(port))).toEqual([await machineName()]);
});

test("with two brokers, the machine's host name is advertised", async () => {
  const [client, name] = await Promise.all([start(2, "").then(connect), machineName()]);
  await expect.poll(() => hostsOf(client), { timeout: 20_000 }).toEqual([name, name]);
});

test("a TLS client receives the server name that it requested", async () => {
  const authority = Authority.create();
  const { key, chain } = authority.issue({ names: ["one.example", "two.example"] });
  const port = await start(1, "", {
    "listener.security.protocol.map": "PLAINTEXT:SSL,CONTROLLER:PLAINTEXT",
    "ssl.keystore.key": key,
    "ssl.keystore.certificate.chain": chain,
  });
  const metadataV1 = Buffer.from("0000000e" + "0003" + "0001" + "00000001" + "ffff" + "00000000", "hex");
  for (const servername of ["one.example", "two.example"]) {
    const socket = connectTls({ host: "127.0.0.1", port, servername, ca: authority.certificate });
    closing.push(() => socket.destroy());
    socket.write(metadataV1);
    expect(String(await once(socket, "data"))).toContain(servername);
  }
});
