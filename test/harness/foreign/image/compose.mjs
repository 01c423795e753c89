/** Runs the files of compose/ with this image in place of Kafka's, and with `kontiki zookeeper` in place of ZooKeeper's. docs/reference/image.md has their table. */
import assert from "node:assert/strict";
import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { parse } from "yaml";
import { until } from "../../../wait.mjs";
import { makeCertificates } from "./certificates.mjs";
import { roundTrip, withAdmin } from "./client.mjs";
import { finished } from "./engine.mjs";

const OPEN_NODE_PORT = {
  refused: /accepts anyone on the network.*KONTIKI_CONTROLLER_ACCEPTS/,
  change: [
    [/KAFKA_NODE_ID/, "KONTIKI_CONTROLLER_ACCEPTS: PLAINTEXT\n      $&"],
    [/- KAFKA_CFG_NODE_ID/, "- KONTIKI_CONTROLLER_ACCEPTS=PLAINTEXT\n      $&"],
  ],
};

/**
 * By the file's number. refused: the message, before `change` is made. logins: mechanisms. partitions: of topics that must exist.
 * data: where the records must be, in a volume.
 */
const EXPECTED = {
  "02": { data: "/tmp/kraft-combined-logs" },
  "03": { brokers: 3 },
  "04": { partitions: { orders: 3, prices: 3 } },
  "06": { logins: ["plain"], ...OPEN_NODE_PORT },
  "07": { data: "/var/lib/kafka/data" },
  "08": { data: "/var/lib/kafka/data" },
  "09": { partitions: { orders: 3 } },
  10: {
    brokers: 3,
    refused: /could change ACLs.*KONTIKI_CONTROLLER_ACCEPTS/,
    change: [[/KAFKA_BROKER_ID/g, "KONTIKI_CONTROLLER_ACCEPTS: PLAINTEXT\n      $&"]],
  },
  11: { tls: "server" },
  12: { tls: "server" },
  13: { logins: ["scram-sha-512"], ...OPEN_NODE_PORT },
  14: { data: "/bitnami/kafka/data" },
  15: { data: "/bitnami/kafka/data" },
  16: {
    logins: ["plain", "scram-sha-256", "scram-sha-512"],
    refused: /KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP/,
    change: [["CONTROLLER:SASL_PLAINTEXT", "CONTROLLER:PLAINTEXT"], ...OPEN_NODE_PORT.change],
  },
  17: { tls: "both" },
  18: { tls: "server", logins: ["scram-sha-256"], ...OPEN_NODE_PORT },
  19: { partitions: { orders: 3, prices: 1 }, data: "/kafka/data" },
};

export async function checkFiles(engine, check, beginnings) {
  const project = join(engine.work, "project");
  cpSync(join(import.meta.dirname, "compose"), project, { recursive: true });
  const files = readdirSync(project)
    .filter((file) => file.endsWith(".yaml"))
    .filter((file) => beginnings.length === 0 || beginnings.some((one) => file.startsWith(one)));
  let keys;
  for (const file of files) {
    const expected = EXPECTED[file.slice(0, 2)] ?? {};
    await check(`${file} ${expected.refused ? "is refused, and works with the change" : "works"}`, async () => {
      if (expected.tls) keys ??= makeCertificates(join(project, "secrets"));
      let text = readFileSync(join(project, file), "utf8");
      if (expected.refused) {
        const { process } = (await up(engine, project, file, text)).at(-1).container;
        await until(20_000, "its end", () => process.exitCode !== null);
        assert.equal(await process.ended, 1);
        assert.match(process.output, expected.refused);
        await engine.removeAll();
        for (const [from, to] of expected.change) text = text.replace(from, to);
      }
      await verify(await up(engine, project, file, text), expected, keys);
    });
  }
}

/** As Compose splits a command. */
const wordsOf = (given) =>
  typeof given === "string"
    ? given.match(/'[^']*'|"[^"]*"|\S+/g).map((word) => word.replace(/^(["'])([^]*)\1$/, "$2"))
    : given;

async function up(engine, project, file, text) {
  const filled = text.replace(/\$\$|\$\{\w+:-([^}]*)\}/g, (_, usual) => usual ?? "$");
  const services = Object.entries(parse(filled, { merge: true }).services).map(([name, service]) => {
    const { environment = {}, volumes = [], ports = [], hostname, user } = service;
    const pairs = Array.isArray(environment)
      ? environment.map((one) => one.split(/=(.*)/s, 2))
      : Object.entries(environment);
    const isZooKeeper = service.image.includes("zookeeper");
    const sourceOf = (from) => {
      if (!from.startsWith(".")) return `${file}-${from}`;
      if (!existsSync(join(project, from))) mkdirSync(join(project, from)); // it belongs to root, as with Docker
      return join(project, from);
    };
    const container = engine.create({
      ...{ names: [name], hostname, user, entrypoint: wordsOf(service.entrypoint) },
      command: isZooKeeper ? ["zookeeper", "--host", "0.0.0.0", "--data", "/data"] : wordsOf(service.command),
      env: Object.fromEntries(pairs),
      ports: ports.map((one) => one.split(":").map(Number)),
      volumes: volumes.map((one) => one.split(":")).map(([from, to]) => [sourceOf(from), to]),
    });
    return { ...service, name, container, isJob: ports.length === 0 && service.command !== undefined };
  });
  for (const { container, depends_on: needs = [] } of services) {
    for (const other of services) if (needs[other.name]?.condition === "service_healthy") await healthy(other);
    await container.start();
  }
  return services;
}

async function healthy(service) {
  const {
    name,
    container,
    healthcheck: { test },
  } = service;
  const [kind, ...rest] = typeof test === "string" ? ["CMD-SHELL", test] : test;
  const words = kind === "CMD" ? rest : ["/bin/sh", "-c", ...rest];
  await until(60_000, `the health check of ${name}`, async () => {
    assert.ok(container.isRunning, container.process.output.slice(-600));
    return (service.isHealthy ||= (await finished(container.exec(words))).code === 0);
  });
}

async function verify(services, { brokers = 1, logins = [], tls, partitions = {}, data }, keys) {
  const published = services.filter((one) => one.ports !== undefined).map((one) => one.container);
  for (const one of published) await one.logged("Kafka Server started");
  for (const one of services.filter(({ healthcheck }) => healthcheck)) await healthy(one);
  for (const { process } of services.filter(({ isJob }) => isJob).map((one) => one.container))
    assert.equal(await process.ended, 0, process.output);

  const bootstrap = `localhost:${[...published[0].ports.values()][0]}`;
  const ssl = tls && { ca: keys.ca, servername: "localhost", ...(tls === "both" && { cert: keys.ca, key: keys.key }) };
  const as = (mechanism, password) => ({ ssl, sasl: mechanism && { mechanism, username: "shop", password } });
  const right = as(logins[0], "secret");
  assert.equal((await roundTrip(bootstrap, right)).length, brokers);
  const connect = (options) =>
    withAdmin(bootstrap, { ...options, retry: { retries: 0 } }, (admin) => admin.listTopics());
  for (const mechanism of logins) {
    await connect(as(mechanism, "secret"));
    await assert.rejects(connect(as(mechanism, "wrong")), /authentication failed/i);
  }
  if (tls === "both") await assert.rejects(connect({ ssl: { ca: keys.ca, servername: "localhost" } }));
  const { topics } = await withAdmin(bootstrap, right, (admin) => admin.fetchTopicMetadata());
  for (const [name, count] of Object.entries(partitions))
    assert.equal(topics.find((one) => one.name === name)?.partitions.length, count, name);
  if (data) assert.ok(existsSync(join(published[0].root, data, "meta.properties")), `the records are in ${data}`);
}
