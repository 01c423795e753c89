/** A real node at its open file limit. */
import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { connect, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Kafka, logLevel, Partitioners } from "kafkajs";
import { expect, onTestFinished, test } from "vitest";
import { nodeSettings } from "../../src/node/dev-settings.js";
import { freePorts } from "../../src/platform/host/network/free-ports.js";
import { launch, MAIN, settingsEnvironment } from "../launch.mjs";
import { until } from "./cluster.js";

const LIMIT = 400;
const PARTITIONS = 120;

async function startNode() {
  const data = mkdtempSync(join(tmpdir(), "kontiki-files-"));
  const [port = 0, controllerPort = 0] = await freePorts(2);
  const settings = new Map(
    nodeSettings({ index: 0, count: 1, ports: [port], controllerPorts: [controllerPort], data }),
  );
  settings.set("log.cleaner.backoff.ms", "100");
  const args = ["-c", `ulimit -n ${LIMIT}; exec "$0" "$1" node`, process.execPath, MAIN];
  const { child, printed, stop } = launch("sh", args, { env: settingsEnvironment(settings) });
  onTestFinished(async () => {
    await stop("SIGKILL");
    rmSync(data, { recursive: true, force: true });
  });
  const logs = (text: string) =>
    until(30_000, text, () => {
      expect(child.exitCode, printed.all).toBeNull();
      return printed.all.includes(text);
    });
  await logs("node-ready");
  return {
    port,
    logs,
    setLimit: (soft: number) => execFileSync("prlimit", [`--pid=${child.pid}`, `--nofile=${soft}:`]),
  };
}

test("leaked connections do not block writes, and a node without any descriptor resumes later", async () => {
  const node = await startNode();
  const kafka = new Kafka({ brokers: [`127.0.0.1:${node.port}`], logLevel: logLevel.NOTHING, retry: { retries: 10 } });
  const admin = kafka.admin();
  const producer = kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner });
  const leaked: Socket[] = [];
  onTestFinished(async () => {
    for (const socket of leaked) socket.destroy();
    await Promise.all([admin.disconnect(), producer.disconnect()]);
  });
  const table = Object.entries({ "cleanup.policy": "compact", "segment.ms": "1", "min.cleanable.dirty.ratio": "0" });
  await admin.createTopics({
    topics: [{ topic: "table", numPartitions: 1, configEntries: table.map(([name, value]) => ({ name, value })) }],
  });
  await producer.connect();
  const write = (topic: string, partitions: number) =>
    producer.send({
      topic,
      messages: Array.from({ length: partitions }, (_, partition) => ({ partition, key: "k", value: "v" })),
    });
  await write("table", 1);

  for (let i = 0; i < LIMIT; i++)
    leaked.push(
      connect(node.port, "127.0.0.1")
        .on("error", () => undefined)
        .resume(),
    );
  await node.logs("rejecting connections");
  await admin.createTopics({ topics: [{ topic: "orders", numPartitions: PARTITIONS }] });
  await write("orders", PARTITIONS);

  node.setLimit(3);
  const waiting = Promise.all([write("orders", PARTITIONS), write("table", 1)]);
  const created = admin.createTopics({ topics: [{ topic: "later", numPartitions: 1 }], timeout: 60_000 });
  await node.logs("cannot open log, retrying");
  node.setLimit(LIMIT);
  for (const socket of leaked) socket.destroy();
  await Promise.all([waiting, created]);
  const ends = await admin.fetchTopicOffsets("orders");
  expect(ends.filter(({ high }) => Number(high) >= 2)).toHaveLength(PARTITIONS); // retries may have added duplicates
}, 120_000);
