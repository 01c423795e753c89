// Where nodes could give a secret away, and whether they do: for the nodes of runbook.mjs.
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import kafkajs from "kafkajs";

const NODES = [1, 2, 3];

/** By where it stands: what they have written, on disk and as metrics. */
export async function written(play) {
  const found = new Map();
  for (const n of NODES) {
    const own = play.folderOf(n);
    found.set(`the log of node ${n}`, logOf(play, n));
    for (const file of readdirSync(join(own, "data"), { recursive: true, withFileTypes: true }))
      if (file.isFile()) found.set(file.name, readFileSync(join(file.parentPath ?? file.path, file.name), "latin1"));
    found.set(`metrics of node ${n}`, await (await fetch(`http://127.0.0.${n}:${play.port(8080)}/metrics`)).text());
  }
  return found;
}

function logOf(play, n) {
  return readFileSync(join(play.folderOf(n), "log"), "latin1");
}

/** What the administrator is told of the settings of all brokers and topics. */
export async function configs(play) {
  const admin = new kafkajs.Kafka({
    brokers: NODES.map((n) => `127.0.0.${n}:${play.port(9094)}`),
    ssl: { ca: [readFileSync(join(play.home, "ca.pem"))] },
    sasl: { mechanism: "scram-sha-512", username: "admin", password: adminPassword(play) },
    logLevel: kafkajs.logLevel.NOTHING,
  }).admin();
  await admin.connect();
  try {
    const { TOPIC, BROKER } = kafkajs.ConfigResourceTypes;
    const resources = [
      ...NODES.map((n) => ({ type: BROKER, name: String(n) })),
      ...(await admin.listTopics()).map((name) => ({ type: TOPIC, name })),
    ];
    const told = await admin.describeConfigs({ resources, includeSynonyms: true });
    for (const { resourceName, configEntries } of told.resources)
      if (configEntries.length < 10) throw new Error(`nothing is told of ${resourceName}`);
    return new Map(told.resources.map((one) => [`the settings of ${one.resourceName}`, JSON.stringify(one)]));
  } finally {
    await admin.disconnect();
  }
}

/** A node ends by a failed assertion while it compares the password that it was sent with its own. */
export async function crash(play) {
  const n = 3;
  const password = adminPassword(play);
  const alice = readFileSync(join(play.home, "alice.properties"), "utf8").replace(/^sasl\..*\n/gm, "");
  writeFileSync(
    join(play.home, "plain.properties"),
    `${alice}sasl.mechanism=PLAIN\nsasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username="admin" password="${password}";\n`,
  );
  writeFileSync(join(play.etc(n), "plain.properties"), "sasl.enabled.mechanisms=SCRAM-SHA-512,PLAIN\n");
  await play.shell("kontiki stop --config /etc/kontiki/node.properties --wait 5m", n);
  const before = logOf(play, n).length;
  const files = ["node", "security", "plain"].map((name) => `--config ${join(play.etc(n), name)}.properties`);
  const hook = join(import.meta.dirname, "crash-at-login.cjs");
  const node = play.launch(
    `export NODE_OPTIONS='--require "${hook}"'; exec kontiki node ${files.join(" ")} >> log 2>&1`,
    play.folderOf(n),
  );
  await play.ready(n);
  const at = `--bootstrap 127.0.0.${n}:${play.port(9094)} --command-config plain.properties`;
  const client = play.launch(`exec kontiki topics list ${at}`);
  const { code } = await node.ended;
  const said = logOf(play, n).slice(before);
  if (code !== 1 || !said.includes("it failed in a test"))
    throw new Error(`it ended with ${code}: ${said.slice(-800)}`);
  return new Map([
    [`the last words of node ${n}`, said],
    ["what its client was told", (await client.ended).said],
  ]);
}

/** @returns where a password or a private key stands */
export function leaks(play, found) {
  const password = adminPassword(play);
  const key = readFileSync(join(play.etc(1), "node.pem"), "utf8")
    .split("PRIVATE KEY-----\n")[1]
    .split("\n")[1];
  if (password.length < 8 || key.length < 32) throw new Error("these are no secrets to look for");
  return [...found].flatMap(([where, text]) =>
    ["alice-secret", password, key].some((one) => text.includes(one)) ? [where] : [],
  );
}

function adminPassword(play) {
  return readFileSync(join(play.etc(1), "admin-password"), "utf8").trim();
}
