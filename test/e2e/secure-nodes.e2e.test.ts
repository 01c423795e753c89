/**
 * Nodes authenticate each other by certificate. Tests that other peers are rejected, and that a running cluster can
 * migrate to TLS and then to another certificate authority.
 */
import { mkdirSync, mkdtempSync, renameSync, rmSync, writeFileSync } from "node:fs";
import * as net from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import * as tls from "node:tls";
import { Kafka, logLevel, Partitioners } from "kafkajs";
import { afterEach, expect, test } from "vitest";
import { encodeRequestFrame } from "../../src/protocol/wire/frame.js";
import { ApiVersionsRequest } from "../../src/protocol/wire/messages/18-api-versions.js";
import { Authority, type Identity } from "../protocol/security/certificates.js";
import { check, type Sent } from "./checker.js";
import { freeRow, ProcessCluster, until } from "./cluster.js";

const IDS = [1, 2, 3];
const NODE = { subject: "CN=node,O=Example", untilHours: 24 * 90 };
const PARTITIONS = 3;

let cluster: ProcessCluster | null = null;
afterEach(async () => {
  await cluster?.close();
  cluster = null;
});

type Settings = { [name: string]: string };

/** The certificate files that nodes read. Each file is replaced atomically, because nodes may read it at any time. */
class Store {
  constructor(readonly folder: string) {
    mkdirSync(folder, { recursive: true });
  }

  put({ key, chain }: Identity, trusted: readonly Authority[]): this {
    this.#write("node.pem", key + chain);
    this.#write("authorities.pem", trusted.map((one) => one.certificate).join(""));
    return this;
  }

  get settings(): Settings {
    return {
      "ssl.keystore.type": "PEM",
      "ssl.keystore.location": join(this.folder, "node.pem"),
      "ssl.truststore.type": "PEM",
      "ssl.truststore.location": join(this.folder, "authorities.pem"),
    };
  }

  #write(name: string, text: string): void {
    const path = join(this.folder, name);
    writeFileSync(`${path}.new`, text, { mode: 0o600 });
    renameSync(`${path}.new`, path);
  }
}

interface Places {
  readonly first: number;
  readonly clients: readonly string[];
}

async function places(): Promise<Places> {
  const first = await freeRow(9);
  return { first, clients: IDS.map((id) => `127.0.0.1:${first + id}`) };
}

/** A plaintext listener for clients, and separate listeners for replication and for the controllers. */
function layout({ first }: Places, protocols: { readonly replication: string; readonly controller: string }): Settings {
  return {
    listeners: `CLIENT://127.0.0.1:{id+${first}},REPLICATION://127.0.0.1:{id+${first + 4}},CONTROLLER://127.0.0.1:{id+${first + 1_000}}`,
    "advertised.listeners": `CLIENT://127.0.0.1:{id+${first}},REPLICATION://127.0.0.1:{id+${first + 4}}`,
    "inter.broker.listener.name": "REPLICATION",
    "controller.quorum.voters": IDS.map((id) => `${id}@127.0.0.1:${first + 1_000 + id}`).join(","),
    "listener.security.protocol.map": `CLIENT:PLAINTEXT,REPLICATION:${protocols.replication},CONTROLLER:${protocols.controller}`,
  };
}

/** Writes values sequentially until stopped, and then reads the topic back. */
class Writer {
  readonly sent: Sent[] = [];
  #ends = false;
  readonly #kafka: Kafka;
  #running: Promise<void> = Promise.resolve();

  constructor(
    brokers: readonly string[],
    readonly topic: string,
  ) {
    this.#kafka = new Kafka({ brokers: [...brokers], logLevel: logLevel.NOTHING, retry: { retries: 30 } });
  }

  async begin(): Promise<void> {
    const admin = this.#kafka.admin();
    await admin.connect();
    const topics = [{ topic: this.topic, numPartitions: PARTITIONS, replicationFactor: 3 }];
    await admin.createTopics({ topics, waitForLeaders: true });
    await admin.disconnect();
    this.#running = this.#write();
  }

  async #write(): Promise<void> {
    const createPartitioner = Partitioners.DefaultPartitioner;
    const producer = this.#kafka.producer({ idempotent: true, createPartitioner });
    await producer.connect();
    for (let sequence = 0; !this.#ends; sequence++) {
      const partition = sequence % PARTITIONS;
      const value = `value-${sequence}`;
      await producer.send({ topic: this.topic, acks: -1, messages: [{ value, partition }] });
      this.sent.push({ value, producer: `p${partition}`, sequence, partition, outcome: "acknowledged" });
    }
    await producer.disconnect();
  }

  /** @returns the values that were lost, duplicated, reordered or never sent */
  async end(): Promise<ReturnType<typeof check>> {
    this.#ends = true;
    await this.#running;
    const log = new Map<number, string[]>();
    const consumer = this.#kafka.consumer({ groupId: `reads-${this.topic}` });
    await consumer.connect();
    await consumer.subscribe({ topic: this.topic, fromBeginning: true });
    let count = 0;
    await consumer.run({
      eachMessage: ({ partition, message }) => {
        log.set(partition, [...(log.get(partition) ?? []), message.value?.toString() ?? ""]);
        count++;
        return Promise.resolve();
      },
    });
    await until(60_000, `all ${this.sent.length} records are read`, () => count >= this.sent.length);
    await consumer.disconnect();
    return check(this.sent, log);
  }
}

const CLEAN = { lost: [], doubled: [], reordered: [], unexpected: [] };

const inSync = async (all: ProcessCluster, { clients }: Places): Promise<boolean> => {
  const { code, stdout } = await all.command("status", "--json", "--bootstrap", clients.join(","));
  return code === 0 && stdout !== "";
};

/** A rolling restart: each node is stopped only once all replicas are in sync. */
async function roll(all: ProcessCluster, where: Places, settings: Settings, ids = IDS): Promise<void> {
  const more = all.more as Settings; // The test owns this object, so it may modify it.
  for (const name of Object.keys(more)) delete more[name];
  Object.assign(more, settings);
  for (const id of ids) {
    await until(60_000, `all is well before node ${id} is changed`, () => inSync(all, where));
    await all.stop(id);
    all.launch(id);
    await all.ready();
  }
  await until(60_000, "all is well at the end", () => inSync(all, where));
}

/** The node's log lines about certificates. */
const complaints = (all: ProcessCluster, id: number): string =>
  (all.nodes.get(id)?.lines ?? [])
    .filter((line) => /rejected the other's certificate|certificate was rejected|a node of this cluster/.test(line))
    .join("\n");

test("a producer is unaffected by a migration from plaintext to TLS, and to another certificate authority", async () => {
  const where = await places();
  const [first, second] = [Authority.create("first"), Authority.create("second")];
  cluster = await ProcessCluster.start(3, { ...layout(where, { replication: "PLAINTEXT", controller: "PLAINTEXT" }) });
  const store = new Store(join(cluster.folder, "certificates")).put(first.issue(NODE), [first]);
  const all = cluster;
  const writer = new Writer(where.clients, "rolling");
  await writer.begin();

  const plain = layout(where, { replication: "PLAINTEXT", controller: "PLAINTEXT" });
  const secure = {
    ...layout(where, { replication: "SASL_SSL", controller: "SSL" }),
    ...store.settings,
    "listener.name.replication.ssl.client.auth": "required",
    "sasl.enabled.mechanisms": "SCRAM-SHA-256",
  };
  const rules = {
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "allow.everyone.if.no.acl.found": "true",
  };
  await roll(cluster, where, { ...plain, ...store.settings });
  await roll(cluster, where, { ...secure, "kontiki.controller.accepts": "PLAINTEXT,SSL" });
  await roll(cluster, where, { ...secure, ...rules });

  // From here on, nodes get no notification of new files: running nodes detect them automatically.
  for (const [i, [from, trusted]] of [
    [first, [first, second]] as const,
    [second, [first, second]] as const,
    [second, [second]] as const,
  ].entries()) {
    store.put(from.issue(NODE), trusted);
    await until(60_000, "all nodes have read them", () => IDS.every((id) => timesRead(all, id) === 2 * (i + 1)));
  }
  // The other nodes accept the restarted node's new certificate.
  await roll(cluster, where, { ...secure, ...rules }, [1]);

  expect(writer.sent.length).toBeGreaterThan(0);
  expect(await writer.end()).toEqual(CLEAN);
  for (const id of IDS) expect(complaints(cluster, id)).toBe("");
}, 900_000);

/** Counts certificate reloads, for both the controller listener and the replication listener. */
const timesRead = (all: ProcessCluster, id: number): number =>
  (all.nodes.get(id)?.lines ?? []).filter((line) => line.includes("new certificates loaded")).length;

test("a peer without a node certificate cannot reach the quorum or the replication listener", async () => {
  const where = await places();
  const [ours, others] = [Authority.create("ours"), Authority.create("others")];
  const folder = mkdtempSync(join(tmpdir(), "kontiki-certificates-"));
  const node = new Store(join(folder, "node")).put(ours.issue(NODE), [ours]);
  const secure = { ...layout(where, { replication: "SSL", controller: "SSL" }), "ssl.client.auth": "required" };
  cluster = await ProcessCluster.start(3, { ...secure, ...node.settings });
  const all = cluster;
  await until(60_000, "all is well", () => inSync(all, where));

  const strangers: readonly (readonly [name: string, settings: Settings, says: RegExp])[] = [
    [
      "alice",
      {
        ...new Store(join(folder, "alice")).put(ours.issue({ subject: "CN=alice" }), [ours]).settings,
        "super.users": `User:${NODE.subject}`,
      },
      /CN=alice/,
    ],
    ["others", new Store(join(folder, "others")).put(others.issue(NODE), [ours]).settings, /untrusted/],
    ["plain", { "listener.security.protocol.map": "CLIENT:PLAINTEXT,REPLICATION:PLAINTEXT,CONTROLLER:PLAINTEXT" }, /^/],
  ];
  for (const [name, settings, says] of strangers) {
    const own = { "process.roles": "broker", "kontiki.http.listener": `127.0.0.1:${where.first}` };
    Object.assign(all.more, secure, { "ssl.client.auth": "none" }, settings, own);
    all.launch(4);
    const ready = async () => (await fetch(`http://127.0.0.1:${where.first}/ready`)).text();
    const told = name === "plain" ? /the metadata quorum cannot be reached/ : /a certificate was rejected/;
    await until(30_000, `${name} is refused`, async () => told.test(await ready().catch(() => "")));
    if (name !== "plain") expect(complaints(all, 4)).toMatch(says);
    expect(IDS.map((id) => complaints(all, id)).join("\n")).toMatch(says);
    await all.kill(4);
    all.nodes.delete(4);
    expect(await inSync(all, where)).toBe(true);
  }

  const old = ours.issue({ ...NODE, fromHours: -2, untilHours: -1 });
  const [replication, controller] = [where.first + 5, where.first + 1_001];
  const at = (port: number, shown: Identity | null) =>
    tls.connect({
      host: "127.0.0.1",
      port,
      ca: ours.certificate,
      ALPNProtocols: port === controller ? ["h2"] : [],
      ...(shown === null ? {} : { key: shown.key, cert: shown.chain }),
    });
  for (const shown of [null, others.issue(NODE), old]) {
    expect(await isGreeted(at(replication, shown))).toBe(false);
    expect(await speaksFirst(at(controller, shown))).toBe(false);
  }
  expect(await speaksFirst(at(controller, ours.issue({ subject: "CN=alice" })))).toBe(false);
  expect(await isGreeted(net.connect(replication, "127.0.0.1"))).toBe(false);
  expect(await isGreeted(at(replication, ours.issue(NODE)))).toBe(true);
  expect(await speaksFirst(at(controller, ours.issue(NODE)))).toBe(true);
  rmSync(folder, { recursive: true });
}, 300_000);

/** Whether a broker responds to ApiVersions on this socket. */
async function isGreeted(socket: net.Socket): Promise<boolean> {
  const header = { correlationId: 1, clientId: "test" };
  for (const part of encodeRequestFrame(ApiVersionsRequest, 0, header, {})) socket.write(part);
  return (await opening(socket)) !== null;
}

/** Whether an HTTP/2 server sends its initial SETTINGS frame on this socket. */
async function speaksFirst(socket: net.Socket): Promise<boolean> {
  const SETTINGS = 4;
  return (await opening(socket))?.[3] === SETTINGS;
}

function opening(socket: net.Socket): Promise<Buffer | null> {
  return new Promise((resolve) => {
    socket.on("data", (bytes: Buffer) => {
      socket.destroy();
      resolve(bytes);
    });
    socket.on("error", () => undefined);
    socket.on("close", () => resolve(null));
  });
}
