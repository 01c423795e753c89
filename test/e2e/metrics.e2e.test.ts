/**
 * The Prometheus metrics of three real nodes, compared with what common dashboards query, and with the chart's own
 * rules and dashboard.
 */
import * as fs from "node:fs";
import * as path from "node:path";
import { ConfigResourceTypes, Kafka, logLevel, Partitioners } from "kafkajs";
import { afterAll, beforeAll, expect, test } from "vitest";
import { KNOWN, LEFT_OUT } from "../node/metrics/known-names.js";
import { metricsIn, parseScrape, type Sample, type Scrape } from "../node/metrics/prometheus.js";
import { freeRow, ProcessCluster, until } from "./cluster.js";

const RECORDS = 60;
const PARTITIONS = 6;
let cluster: ProcessCluster;
let kafka: Kafka;
let reader: ReturnType<Kafka["consumer"]>;
let base = 0;

beforeAll(async () => {
  base = await freeRow(4);
  cluster = await ProcessCluster.start(3, { "kontiki.http.listener": `127.0.0.1:{id+${base}}` });
  kafka = new Kafka({ brokers: cluster.brokers, logLevel: logLevel.NOTHING });
  const admin = kafka.admin();
  await admin.connect();
  await admin.createTopics({ topics: [{ topic: "orders", numPartitions: PARTITIONS, replicationFactor: 3 }] });
  // This producer is not idempotent: if one partition were not open yet, the retry would duplicate records in the other
  // partitions.
  await until(
    60_000,
    "all partitions have a leader",
    async () => sum(await all(), "kafka_server_replicamanager_leadercount") === PARTITIONS,
  );
  const producer = kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner });
  await producer.connect();
  await producer.send({
    topic: "orders",
    messages: Array.from({ length: RECORDS }, (_, i) => ({ partition: i % PARTITIONS, value: `record ${i}` })),
  });
  await producer.disconnect();
  await admin.setOffsets({
    groupId: "slow",
    topic: "orders",
    partitions: Array.from({ length: PARTITIONS }, (_, partition) => ({ partition, offset: "2" })),
  });
  await admin.disconnect();
  let seen = 0;
  reader = kafka.consumer({ groupId: "quick" });
  await reader.connect();
  await reader.subscribe({ topic: "orders", fromBeginning: true });
  await reader.run({ eachMessage: () => Promise.resolve(void seen++) });
  await until(60_000, "the reader has everything", () => seen >= RECORDS);
});
afterAll(() => cluster?.close());

async function scrape(id: number): Promise<Scrape> {
  const response = await fetch(`http://127.0.0.1:${base + id}/metrics`);
  const text = await response.text();
  if (!response.ok) throw new Error(`node ${id}: ${response.status} ${text}`);
  return parseScrape(text);
}

async function all(ids: readonly number[] = [1, 2, 3]): Promise<readonly Sample[]> {
  return (await Promise.all(ids.map(scrape))).flatMap(({ samples }) => samples);
}

function pick(samples: readonly Sample[], name: string, labels: Sample["labels"] = {}): readonly Sample[] {
  return samples.filter(
    (one) => one.name === name && Object.entries(labels).every(([label, value]) => one.labels[label] === value),
  );
}

const sum = (...which: Parameters<typeof pick>) => pick(...which).reduce((total, { value }) => total + value, 0);

test("every metric that known dashboards query is served, with its type, labels and a value", async () => {
  const scrapes = await Promise.all([1, 2, 3].map(scrape));
  const samples = scrapes.flatMap((one) => one.samples);
  const wrong = KNOWN.flatMap(({ name, type, labels, moves }) => {
    const found = pick(samples, name).filter((one) => labels.every((label) => one.labels[label] !== undefined));
    if (found.length === 0) return [`${name} with ${labels.join(", ") || "no labels"} is not served`];
    if (!scrapes.every(({ types }) => (types.get(name) ?? type) === type)) return [`${name} is no ${type}`];
    if (found.some(({ value }) => !Number.isFinite(value))) return [`${name} has no number`];
    return moves === true && !found.some(({ value }) => value > 0) ? [`${name} does not move`] : [];
  });
  expect(wrong).toEqual([]);
  expect([...LEFT_OUT.keys()].filter((name) => pick(samples, name).length > 0)).toEqual([]);
});

test("sums over all nodes equal the cluster totals, so nothing is reported twice", async () => {
  const samples = await all();
  const topic = { topic: "orders" };
  expect(sum(samples, "kafka_brokers")).toBe(3);
  expect(sum(samples, "kafka_controller_kafkacontroller_activecontrollercount")).toBe(1);
  expect(pick(samples, "kafka_topic_partitions", topic).map(({ value }) => value)).toEqual([PARTITIONS]);
  expect(sum(samples, "kafka_topic_partition_current_offset", topic)).toBe(RECORDS);
  expect(pick(samples, "kafka_topic_partition_current_offset", topic)).toHaveLength(PARTITIONS);
  expect(sum(samples, "kafka_topic_partition_in_sync_replica", topic)).toBe(3 * PARTITIONS);
  expect(pick(samples, "kafka_log_log_size", topic)).toHaveLength(3 * PARTITIONS); // Each replica reports its own size.
  expect(sum(samples, "kafka_server_brokertopicmetrics_messagesin_total", topic)).toBe(RECORDS);
  expect(sum(samples, "kafka_server_brokertopicmetrics_totalproducerequests_total", topic)).toBe(PARTITIONS);
  expect(sum(samples, "kafka_controller_kafkacontroller_globalpartitioncount")).toBe(
    sum(samples, "kafka_server_replicamanager_leadercount"),
  );
});

test("a group's lag includes partitions that its coordinator does not lead", async () => {
  const samples = await all();
  const lag = pick(samples, "kafka_consumergroup_lag", { consumergroup: "slow" });
  expect(lag.map(({ labels, value }) => [labels["partition"], value]).sort()).toEqual(
    Array.from({ length: PARTITIONS }, (_, i) => [String(i), RECORDS / PARTITIONS - 2]),
  );
  expect(sum(samples, "kafka_consumergroup_lag_sum", { consumergroup: "slow" })).toBe(RECORDS - 2 * PARTITIONS);
  expect(sum(samples, "kafka_consumergroup_members", { consumergroup: "quick" })).toBe(1);
  await reader.disconnect(); // kafkajs spins forever if a broker dies while it is connected.
  expect(sum(await all(), "kafka_consumergroup_members", { consumergroup: "quick" })).toBe(0);
});

test("every metric that the chart's rules and its dashboard use is served", async () => {
  const chart = path.resolve(__dirname, "../../deploy/chart");
  const rules = [...fs.readFileSync(`${chart}/alerts/cluster.yaml`, "utf8").matchAll(/^\s+expr: (.+)$/gm)].map(
    ([, expression = ""]) => expression,
  );
  const { panels } = JSON.parse(fs.readFileSync(`${chart}/dashboards/cluster.json`, "utf8")) as {
    readonly panels: readonly { readonly targets: readonly { readonly expr: string }[] }[];
  };
  const used = new Set(
    [...rules, ...panels.flatMap(({ targets }) => targets.map(({ expr }) => expr))].flatMap(metricsIn),
  );
  const served = new Set((await all()).map(({ name }) => name));
  expect(rules).toHaveLength(32);
  expect(used.size).toBeGreaterThan(20);
  // `up` is Prometheus' own, and this cluster has no share group and no follower that is catching up.
  const absent = [
    "kafka_sharegroup_lag",
    "kontiki_dead_letters_blocked_partitions",
    "kontiki_catch_up_idle_seconds",
    "kontiki_catch_up_receiving_seconds",
    "kontiki_scrub_last_completion_timestamp_seconds", // The first scrub pass starts after a minute.
    "up",
  ];
  const tiered = /^kontiki_tier_|_remote|_uploaded_/; // see test/tools/cluster/tier-status.slow.test.ts
  expect([...used].filter((name) => !served.has(name) && !tiered.test(name) && !absent.includes(name))).toEqual([]);
});

test("with per-partition metrics disabled, per-topic metrics have the same sums", async () => {
  const admin = kafka.admin();
  await admin.connect();
  await admin.alterConfigs({
    validateOnly: false,
    resources: ["1", "2", "3"].map((name) => ({
      type: ConfigResourceTypes.BROKER,
      name,
      configEntries: [{ name: "kontiki.metrics.partitions", value: "false" }],
    })),
  });
  await admin.disconnect();
  await until(20_000, "no node tells partitions", async () =>
    (await all()).every(({ labels }) => labels["partition"] === undefined),
  );
  const samples = await all();
  expect(sum(samples, "kafka_topic_partition_current_offset", { topic: "orders" })).toBe(RECORDS);
  expect(sum(samples, "kafka_consumergroup_lag", { consumergroup: "slow" })).toBe(RECORDS - 2 * PARTITIONS);
});

test("a lost broker shows in the metrics, and logs human-readable text when it restarts in text format", async () => {
  await cluster.kill(3);
  await until(30_000, "the others tell of it", async () => {
    const samples = await all([1, 2]);
    return (
      sum(samples, "kafka_brokers") === 2 &&
      sum(samples, "kafka_controller_kafkacontroller_fencedbrokercount") === 1 &&
      sum(samples, "kafka_server_replicamanager_underreplicatedpartitions") > 0
    );
  });
  const samples = await all([1, 2]);
  expect(sum(samples, "kafka_server_replicamanager_isrshrinks_total")).toBeGreaterThan(0);
  expect(sum(samples, "kafka_topic_partitions", { topic: "orders" })).toBe(PARTITIONS);

  process.env["KONTIKI_LOG_FORMAT"] = "text";
  try {
    cluster.launch(3);
  } finally {
    delete process.env["KONTIKI_LOG_FORMAT"];
  }
  await until(
    60_000,
    "node 3 says that it is ready",
    () => cluster.nodes.get(3)?.lines.some((line) => /^[\d:.]{12} node 3: ready +ms=\d+/.test(line)) === true,
  );
  await until(
    30_000,
    "all replicas are back",
    async () => sum(await all(), "kafka_server_replicamanager_underreplicatedpartitions") === 0,
  );
  expect(sum(await all([1, 2]), "kafka_server_replicamanager_isrexpands_total")).toBeGreaterThan(0);
});
