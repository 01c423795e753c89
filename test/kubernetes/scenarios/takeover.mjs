/** From Bitnami's chart to this one on the same claims, by the steps of docs/start/takeover-kubernetes.md, while a client goes on. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { installKafka, KAFKA_VERSION, loadKafkaImage, uninstallKafka } from "../bitnami-release.mjs";
import { CLUSTER_ID, PASSWORDS, POD_FILE, USER_PASSWORDS } from "../bitnami.mjs";
import { CHART, Client, k, RELEASE, secret } from "../cluster.mjs";
import { until } from "../processes.mjs";
import { helm, NAMESPACE } from "../target.mjs";
import { clientText, seconds, SMALL } from "./common.mjs";

const CONFIG = ["--config", "/etc/kontiki/node.properties", "--config", "/etc/kontiki-members/members.properties"];
const FIRST = `${RELEASE}-controller-0`;
/** Small segments, so that there are closed ones to link. */
const KEEPS = ["log.retention.hours=-1", "log.segment.bytes=1048576", "offsets.topic.num.partitions=5"];

function expect(what, text, pattern) {
  if (!pattern.test(text)) throw new Error(`${what}: no ${pattern} in: ${text.slice(-1_500)}`);
}

const said = (promise) => promise.catch((error) => error.message);
const podName = (pod) => `${pod}.${pod.replace(/\d+$/, "headless")}.${NAMESPACE}.svc.cluster.local`;

/** It knows the cluster only by the name of one of Bitnami's pods, and logs in by PLAIN. */
async function startClient(pod, replicas) {
  await secret("shop", { mechanism: "plain", username: "shop", password: PASSWORDS.shop });
  const login = { secret: "shop", host: podName(pod), port: 9092 };
  const client = await Client.start({ login, replicas, partitions: 3, rate: 15, bytes: 20_000 });
  await until("Kafka has closed segments", 240_000, async () => (await client.status()).acked > 250);
  return client;
}

const LOGIN = `const [broker, options] = JSON.parse(process.argv[1]);
const kafka = new (require("/client/node_modules/kafkajs").Kafka)({ brokers: [broker], logLevel: 0, retry: { retries: 0 }, ...options });
const admin = kafka.admin();
admin.connect().then(() => admin.listTopics()).then(() => "in", () => "refused").then((end) => { console.log(end); process.exit(); });`;

/** Whom the cluster lets in, as a client's pod sees it. */
async function checkLogins(client, pod) {
  const sasl = (mechanism, username, password = PASSWORDS[username]) => ({ sasl: { mechanism, username, password } });
  const tries = [
    ["in", 9092, sasl("plain", "user1")],
    ["in", 9092, sasl("scram-sha-512", "shop")],
    ["refused", 9092, sasl("plain", "user1", "password-placeholder-0")],
    ["refused", 9092, {}],
    ["refused", 9091, {}],
    ["refused", 9091, { ssl: { rejectUnauthorized: false } }],
  ];
  for (const [wanted, port, options] of tries) {
    const end = await k(
      "exec",
      client.name,
      "--",
      "/usr/bin/node",
      "-e",
      LOGIN,
      JSON.stringify([`${podName(pod)}:${port}`, options]),
    );
    expect(`a client at port ${port} with ${JSON.stringify(options)}`, end, new RegExp(`^${wanted}\n`));
  }
}

/** A release of its own with a Job on each claim. @returns their logs, and how many have failed */
async function runJobs(cluster, run, count) {
  const runHelm = (...words) => helm([cluster.helm, ...words], { forMs: 120_000 });
  await runHelm("install", "look", CHART, ...cluster.options(), "--set", `takeover.run=${run}`);
  const its = ["-l", "app.kubernetes.io/instance=look"];
  const ends = await until(`the Jobs of ${run} end`, 180_000, async () => {
    const { items } = JSON.parse(await k("get", "pods", ...its, "-o", "json"));
    const phases = items.map((pod) => pod.status.phase).filter((phase) => /Succeeded|Failed/.test(phase));
    return phases.length === count && phases;
  });
  const logs = await k("logs", ...its, "--tail=-1", "--prefix");
  await runHelm("uninstall", "look", "--cascade", "foreground", "--wait");
  return { logs, failed: ends.filter((phase) => phase === "Failed").length };
}

/** @param play gets a function that stores a text in a file */
const withFiles =
  (play) =>
  async ({ cluster }) => {
    const folder = mkdtempSync(join(tmpdir(), "kontiki-takeover-"));
    const save = (name, text) => (writeFileSync(join(folder, name), text), join(folder, name));
    try {
      Object.assign(cluster.values, SMALL);
      await loadKafkaImage();
      const figures = await play(cluster, save);
      await cluster.remove();
      return figures;
    } finally {
      cluster.more = [];
      await uninstallKafka();
      rmSync(folder, { recursive: true });
    }
  };

async function takeOverAndFinish(cluster, save) {
  await installKafka({ controllers: 3, more: KEEPS });
  await cluster.ready(3);
  const client = await startClient(FIRST, 3);
  const withValue = [
    "--set-file",
    `takeover.settings=${save("server.properties", await k("exec", FIRST, "--", "/bin/cat", POD_FILE))}`,
    "--set",
    "takeover.acceptLoss={retention:scratch,retention:audit.log}",
  ];

  cluster.more = withValue;
  const dry = await runJobs(cluster, "dry-run", 3);
  expect("the dry run", dry.logs, /Apache Kafka 3\.9[^]*Kafka is still running: a process holds the lock/);
  await client.flows();
  await uninstallKafka();

  cluster.more = [];
  await cluster.apply("install", {});
  await until("a node without the value refuses", 120_000, async () =>
    /\/data\/data contains Apache Kafka data.*takeover\.settings/.test(await k("logs", FIRST)),
  );
  cluster.more = withValue;
  expect("an upgrade to the value", await said(cluster.apply("upgrade", {})), /Uninstall its release/);
  await cluster.uninstall();

  const fromMs = Date.now();
  await cluster.install();
  const tookMs = Date.now() - fromMs;
  await client.flows();
  await checkLogins(client, FIRST);
  const status = async () => JSON.stringify(await cluster.json(FIRST, "status"));
  expect("status", await status(), new RegExp(`${CLUSTER_ID}.*Kafka's files are still kept on brokers 0, 1, 2`));
  expect("helm test", await cluster.test(), /Succeeded/);

  await cluster.roll("controller");
  await cluster.upgrade({ "broker.replicas": 1 }); // an empty claim, with the value
  for (const id of [0, 1, 2])
    await cluster.kontiki(`${RELEASE}-controller-${id}`, "takeover", "finish", "--yes", ...CONFIG);
  expect("status after finish", await status(), /^(?!.*Kafka's files)/);

  cluster.more = [];
  expect("an upgrade without the value", await said(cluster.apply("upgrade", {})), /would lose Kafka's settings/);
  const kept = await k("get", "configmap", `${RELEASE}-takeover`, "-o", "jsonpath={.data.values\\.yaml}");
  cluster.more = ["-f", save("taken-over.yaml", kept)];
  await cluster.upgrade({});
  await client.flows();
  await checkLogins(client, FIRST);
  expect("retention", await cluster.kontiki(FIRST, "brokers", "config"), /log\.retention\.hours +-1/);
  return `Kafka ${KAFKA_VERSION}; ready ${seconds(tookMs)} after helm install; ${clientText(await client.finish())}`;
}

async function takeOverAndUndo(cluster, save) {
  const broker = `${RELEASE}-broker-0`;
  const guarded = [
    "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users=User:inter_broker_user;User:controller_user;User:shop",
  ];
  const shape = { controllers: 1, brokers: 2, more: [...KEEPS, ...guarded, "offsets.topic.replication.factor=2"] };
  await secret(`${RELEASE}-user-passwords`, USER_PASSWORDS);
  await installKafka(shape);
  await cluster.ready(3);
  const client = await startClient(broker, 2);
  const ofPool = async (pool) =>
    save(
      pool,
      await k("get", "configmap", `${RELEASE}-${pool}-configuration`, "-o", "jsonpath={.data.server\\.properties}"),
    );
  cluster.more = [
    "--set-file",
    `takeover.settings=${await ofPool("controller")},takeover.brokerSettings=${await ofPool("broker")}`,
  ];
  Object.assign(cluster.values, { "controller.replicas": 1, "controller.combined": false, "broker.replicas": 2 });
  await uninstallKafka();
  const { acked: ofKafka } = await client.status();
  await cluster.install();
  await client.flows();
  await checkLogins(client, broker);
  const result = await client.finish();

  await cluster.uninstall();
  const shown = await runJobs(cluster, "undo-dry-run", 3);
  expect("what an undo would lose", shown.logs, new RegExp(client.name));
  const undone = await runJobs(cluster, "undo", 3);
  if (shown.failed + undone.failed > 0) throw new Error(`an undo has failed: ${shown.logs}${undone.logs}`);
  await installKafka(shape);
  await cluster.ready(3);
  const reader = await startClient(broker, 2);
  const ends = `const admin = new (require("/client/node_modules/kafkajs").Kafka)({ brokers: ["${RELEASE}:9092"], logLevel: 0, sasl: { mechanism: "plain", username: "shop", password: process.argv[1] } }).admin();
admin.connect().then(() => admin.fetchTopicOffsets("${client.name}")).then((all) => { console.log(all.reduce((sum, { high }) => sum + Number(high), 0)); process.exit(); });`;
  const back = Number(await k("exec", reader.name, "--", "/usr/bin/node", "-e", ends, PASSWORDS.shop));
  // Each of the three partitions may have a record whose acknowledgement did not arrive.
  if (!(back >= ofKafka && back <= ofKafka + 3))
    throw new Error(`Kafka had acknowledged ${ofKafka} records, and has ${back} now`);
  await reader.finish();
  await uninstallKafka();
  return `${clientText(result)}; after the undo Kafka ${KAFKA_VERSION} has its ${back} records, and takes more`;
}

/** They need a JDK and Kafka's jars, and take minutes. */
export const TAKEOVERS = {
  takeover: {
    layout: "none",
    needs: "images",
    isByName: true,
    what: "Bitnami's release is refused without the value, taken over with it, rolled, scaled and finished",
    play: withFiles(takeOverAndFinish),
  },
  "takeover-undo": {
    layout: "none",
    needs: "images",
    isByName: true,
    what: "one with separate brokers and ACLs is taken over, and given back to Kafka",
    play: withFiles(takeOverAndUndo),
  },
};
