/**
 * Clients connect with the wrong protocol or to the wrong port. The node's log gives the correct settings, and a client
 * that uses them can connect.
 */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { readClientConfig } from "../../src/cli/connect/client-config.js";
import { KafkaClient } from "../../src/client/cluster/kafka-client.js";
import { listTopics } from "../../src/tools/cluster/topics.js";
import { freePorts } from "../../src/platform/host/network/free-ports.js";
import { SECURITY_PROTOCOLS, type SecurityProtocol } from "../../src/protocol/security/listener-security.js";
import { clientWorld } from "../broker/server/client.js";
import { Authority } from "../protocol/security/certificates.js";
import { ProcessCluster, until } from "./cluster.js";

const HOST = "127.0.0.1";
const world = clientWorld();
const folder = mkdtempSync(join(tmpdir(), "kontiki-wrong-port-"));
const write = (name: string, text: string) => {
  writeFileSync(join(folder, name), text);
  return join(folder, name);
};
const authority = Authority.create();
const trusted = write("authority.pem", authority.certificate);

let cluster: ProcessCluster;
let controllerPort = 0;
let httpPort = 0;
const ports = new Map<SecurityProtocol, number>();
beforeAll(async () => {
  const free = await freePorts(SECURITY_PROTOCOLS.length + 2);
  [controllerPort = 0, httpPort = 0] = free.slice(SECURITY_PROTOCOLS.length);
  SECURITY_PROTOCOLS.forEach((protocol, i) => ports.set(protocol, free[i] ?? 0));
  const { key, chain } = authority.issue({ subject: "CN=node", addresses: [HOST] });
  const clients = Array.from(ports, ([protocol, port]) => `${protocol}://${HOST}:${port}`).join(",");
  cluster = await ProcessCluster.start(1, {
    listeners: `${clients},CONTROLLER://${HOST}:${controllerPort}`,
    "advertised.listeners": clients,
    "controller.quorum.voters": `1@${HOST}:${controllerPort}`,
    "listener.security.protocol.map": [
      ...SECURITY_PROTOCOLS.map((one) => `${one}:${one}`),
      "CONTROLLER:PLAINTEXT",
    ].join(","),
    "ssl.keystore.type": "PEM",
    "ssl.keystore.location": write("node.pem", key + chain),
    "sasl.enabled.mechanisms": "SCRAM-SHA-512",
    "kontiki.admin.user": "admin",
    "kontiki.admin.password": "secret",
    "kontiki.http.listener": `${HOST}:${httpPort}`,
  });
}, 60_000);
afterAll(async () => {
  world.halt("done");
  await cluster.close();
  rmSync(folder, { recursive: true });
});

async function connect(port: number, protocol: string, mechanism = "SCRAM-SHA-512"): Promise<KafkaClient> {
  const lines = [`security.protocol=${protocol}`];
  if (protocol.endsWith("SSL")) lines.push(`ssl.truststore.location=${trusted}`, "ssl.truststore.type=PEM");
  if (protocol.startsWith("SASL"))
    lines.push(`sasl.mechanism=${mechanism}`, "kontiki.admin.user=admin", "kontiki.admin.password=secret");
  const at = [{ host: HOST, port }];
  const { network, clock, random } = world;
  const security = readClientConfig(write("client.properties", lines.join("\n")), {}, at);
  return KafkaClient.connect({ network, clock, random, security }, at, 5_000);
}

const lines = () => cluster.nodes.get(1)?.lines ?? [];

/**
 * Returns the newest log line that contains all the strings. It may be an old line, because repeated attempts are not
 * logged again.
 */
async function logged(...wanted: readonly string[]): Promise<string> {
  const find = () => lines().findLast((line) => wanted.every((one) => line.includes(one)));
  await until(5_000, `a line with ${wanted.join(", ")}`, () => find() !== undefined);
  return find() ?? "";
}

const WRONG = SECURITY_PROTOCOLS.flatMap((listener) =>
  SECURITY_PROTOCOLS.filter((one) => one !== listener).map((client) => [client, listener] as const),
);

test.each(WRONG)(
  "a %s client at a %s listener causes a log line with the correct protocol",
  async (client, listener) => {
    const port = ports.get(listener) ?? 0;
    const wrong = await connect(port, client).catch(() => null);
    // A client learns that authentication is required only from a request after the initial handshake.
    if (wrong !== null) await listTopics(wrong, { internal: false }).catch(() => wrong.close());
    const said = await logged(`"listener":"${listener}"`, "security.protocol=");
    const [, protocol = "", mechanism] = /security\.protocol=(\w+)(?: and sasl\.mechanism=([\w-]+))?/.exec(said) ?? [];
    expect(protocol).toBe(listener);
    const right = await connect(port, protocol, mechanism);
    await listTopics(right, { internal: false });
    right.close();
  },
);

test.each([
  ["PLAINTEXT", "a Kafka client request", "controller port", () => controllerPort],
  ["SSL", "a TLS handshake", "controller port", () => controllerPort],
  ["PLAINTEXT", "a Kafka client request", "metrics", () => httpPort],
])(
  "a client with %s sends %s to the port of the %s: the log says where clients connect",
  async (client, sent, what, port) => {
    await expect(connect(port(), client)).rejects.toThrow();
    const said = await logged("wrong port", what, sent, `"client":"${HOST}"`);
    const [, protocol = "", told] = /clients must connect to (\w+):\/\/127\.0\.0\.1:(\d+)/.exec(said) ?? [];
    const right = await connect(Number(told), protocol);
    await listTopics(right, { internal: false });
    right.close();
    // The client tried more than once, but only one line is logged.
    expect(lines().filter((line) => [what, sent].every((one) => line.includes(one)))).toHaveLength(1);
  },
);

test.each(["PLAINTEXT", "SASL_PLAINTEXT", "SSL"] as const)(
  "an HTTP request to a %s listener causes a log line with the address of the HTTP listener",
  async (listener) => {
    await expect(fetch(`http://${HOST}:${ports.get(listener)}/metrics`)).rejects.toThrow();
    const said = await logged(`"listener":"${listener}"`, "kontiki.http.listener");
    const told = /are at (\S+) \(kontiki/.exec(said)?.[1] ?? "";
    expect((await fetch(`http://${told}/ready`)).status).toBe(200);
  },
);
