/** Commands against TLS listeners: a correct configuration file, and the error for each incorrect one. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "vitest";
import { startCluster } from "../../src/node/in-process-cluster.js";
import { readClientConfig } from "../../src/cli/connect/client-config.js";
import { KafkaClient } from "../../src/client/cluster/kafka-client.js";
import { UserError, Retriable } from "../../src/client/cluster/errors.js";
import { check } from "../../src/tools/cluster/check-connectivity.js";
import { listTopics } from "../../src/tools/cluster/topics.js";
import { clientWorld, portOf } from "../broker/server/client.js";
import { Authority, type Identity } from "../protocol/security/certificates.js";
import { commandWording } from "../../src/cli/connect/error-messages.js";

const folder = mkdtempSync(join(tmpdir(), "kontiki-cli-tls-"));
const world = clientWorld();
const closing: (() => Promise<void>)[] = [];
afterAll(async () => {
  for (const close of closing) await close();
  world.halt("done");
  rmSync(folder, { recursive: true });
});

function file(name: string, text: string): string {
  writeFileSync(join(folder, name), text);
  return join(folder, name);
}
const authority = Authority.create();
const trust = `ssl.truststore.location=${file("ca.pem", authority.certificate)}`;
const store = (name: string, { key, chain }: Identity) => `ssl.keystore.location=${file(name, key + chain)}`;

async function connect(port: number, lines: readonly string[] | null, host = "127.0.0.1"): Promise<KafkaClient> {
  const { network, clock, random } = world;
  const at = [{ host, port }];
  const security =
    lines === null ? {} : { security: readClientConfig(file("client.properties", lines.join("\n")), {}, at) };
  return KafkaClient.connect(
    { network, clock, random, ...security, wording: commandWording(security.security) },
    at,
    10_000,
  );
}

/** Expects a one-line, non-retriable error, and returns its message. */
async function refusal(...wanted: Parameters<typeof connect>): Promise<string> {
  const error = await connect(...wanted).catch((one: unknown) => one);
  expect(error).toBeInstanceOf(UserError);
  const { message } = error as UserError;
  expect(message).not.toContain("\n");
  return message;
}

/** Closes every connection after its TLS handshake. */
async function listening(identity: Identity | null): Promise<number> {
  const own = identity === null ? null : { key: identity.key, chain: identity.chain };
  const tls = { current: () => material, versions: ["TLSv1.3"], ciphers: null, clients: "none" } as const;
  const material = { own, authorities: null };
  const listener = await world.network.listen(
    { host: "127.0.0.1", port: 0, ...(own === null ? {} : { tls }) },
    (connection) => connection.destroy(),
  );
  closing.push(() => listener.close());
  return listener.port;
}

test("a cluster that requires client certificates accepts only trusted ones", async () => {
  const cluster = await startCluster({
    nodes: 1,
    settings: {
      "listener.security.protocol.map": "PLAINTEXT:SSL,CONTROLLER:PLAINTEXT",
      "ssl.client.auth": "required",
      "ssl.keystore.location": file("node.pem", Object.values(authority.issue()).join("")),
      "ssl.truststore.location": join(folder, "ca.pem"),
    },
  });
  closing.push(() => cluster.close());
  const port = portOf(cluster);
  const own = store("alice.pem", authority.issue({ subject: "CN=alice", purpose: "client" }));
  const client = await connect(port, ["security.protocol=SSL", trust, own]);
  expect((await listTopics(client, { internal: false })).data).toEqual([]);
  expect(await check(client)).toMatchObject({ exitCode: 0, data: { healthy: true, brokers: [{ reached: true }] } });
  client.close();

  const { key, chain } = authority.issue({ subject: "CN=bob", purpose: "client" });
  const kcat = await connect(port, [
    "security.protocol=ssl",
    `ssl.ca.location=${join(folder, "ca.pem")}`,
    `ssl.key.location=${file("bob.key", key)}`,
    `ssl.certificate.location=${file("bob.crt", chain)}`,
  ]);
  kcat.close();

  expect(await refusal(port, ["security.protocol=SSL", trust])).toMatch(/certificate.*ssl\.keystore/);
  const foreign = store("eve.pem", Authority.create("Another").issue({ subject: "CN=alice" }));
  expect(await refusal(port, ["security.protocol=SSL", trust, foreign])).toMatch(
    /does not trust the client certificate configured by ssl\.keystore\.location in \S+$/,
  );
  expect(await refusal(port, null)).toMatch(
    /closed the connection.*; if the listener requires TLS, pass a file with security.protocol=SSL or SASL_SSL to --command-config$/,
  );
});

test.each([
  ["of an unknown authority", Authority.create("Another").issue(), /untrusted authority/],
  ["that has expired", authority.issue({ fromHours: -48, untilHours: -1 }), /has expired/],
  [
    "for another name",
    authority.issue({ names: ["kafka-1.example.com"], addresses: [] }),
    /does not match the host name/,
  ],
])("a certificate %s is rejected", async (_, identity, line) => {
  const port = await listening(identity);
  expect(await refusal(port, ["security.protocol=SSL", trust])).toMatch(line);
});

test("host name verification can be disabled in the configuration file", async () => {
  const port = await listening(authority.issue({ names: ["kafka-1.example.com"], addresses: [] }));
  const error = connect(port, ["security.protocol=SSL", trust, "ssl.endpoint.identification.algorithm="]);
  // the handshake succeeded, and then the server closed the connection
  await expect(error).rejects.toBeInstanceOf(Retriable);
});

test("a port without TLS is reported", async () => {
  const cluster = await startCluster({ nodes: 1 });
  closing.push(() => cluster.close());
  const port = portOf(cluster);
  expect(await refusal(port, ["security.protocol=SSL", trust])).toMatch(
    /closed the connection during the TLS handshake; check .* not a controller or HTTP port; if the listener does not use TLS, set security\.protocol to PLAINTEXT/,
  );
});

test("a broker that immediately closes the first connection is retried", async () => {
  const cluster = await startCluster({ nodes: 1 });
  closing.push(() => cluster.close());
  const to = { host: "127.0.0.1", port: portOf(cluster), timeoutMs: 5_000 };
  const broker = await world.network.connect(to);
  let refused = 0;
  const listener = await world.network.listen({ host: "127.0.0.1", port: 0 }, (client) => {
    if (refused < 2) return void (refused++, client.destroy());
    client.onData((bytes) => void broker.write([Buffer.from(bytes)]));
    broker.onData((bytes) => void client.write([Buffer.from(bytes)]));
  });
  closing.push(() => listener.close());
  (await connect(listener.port, null)).close();
  expect(refused).toBe(2);
});
