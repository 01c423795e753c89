/** Apache Kafka's data on a node's volume, before and after a takeover. */
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { describe, expect, onTestFinished, test } from "vitest";
import { checkVolumes } from "../../src/node/data-directory-checks.js";
import { findExistingKafkaData, keptKafkaFiles } from "../../src/node/detect-kafka-data.js";
import { loadSettings } from "../../src/node/load-settings.js";
import { processConfig } from "../../src/node/process-config.js";
import type { TakenOver, TakeoverState } from "../../src/node/kafka-migration-marker-file.js";

const KAFKAS = "#\n#Tue Mar 04 10:00:00 UTC 2025\ncluster.id=Nap71s\nnode.id=2\nversion=1\n";
const OURS = "version=1\ncluster.id=Other\nnode.id=2\n";

/** @param metas the content of each meta.properties, by directory */
function beside(folder: string, mount: string, metas: Readonly<Record<string, string>>) {
  const files = Object.keys(metas).map((path) => `${path}/meta.properties`);
  const look = (path: string) => ({
    path,
    names: files.flatMap((file) => (file.startsWith(`${path}/`) ? file.slice(path.length).split("/").slice(1, 2) : [])),
    meta: metas[path] ?? null,
  });
  return findExistingKafkaData([folder], { mounts: ["/", mount], inspect: look });
}

const record = (state: TakeoverState, into: string): TakenOver => ({
  ...{ version: 1, state, origin: "kraft", clusterId: "Nap71s", nodeId: 2, atMs: 0, overlay: {} },
  folders: [{ from: `${dirname(into)}/data`, into, mark: 0 }],
});

describe("a node without data", () => {
  test.each([
    ["Bitnami's claim in the chart", "/data/node", "/data", "/data/data"],
    ["Strimzi's", "/data/node", "/data", "/data/kafka-log2"],
    ["Confluent's", "/data/node", "/data", "/data/logs"],
    ["Bitnami's volume in the image", "/data", "/data", "/data/data"],
    ["the same, if it was mounted at /bitnami", "/data", "/data", "/data/kafka/data"],
    ["Strimzi's in the image", "/var/lib/kafka/data", "/var/lib/kafka/data", "/var/lib/kafka/data/kafka-log0"],
    ["wurstmeister's", "/kafka/data", "/kafka", "/kafka/kafka-logs-0a1b2c"],
  ])("rejects %s", (_, folder, mount, kafkas) => {
    const found = beside(folder, mount, { [kafkas]: KAFKAS });
    expect(found?.isRejected).toBe(true);
    expect(found?.message).toContain(`${kafkas} contains Apache Kafka data (node 2 of cluster Nap71s)`);
  });

  test.each([
    ["in /tmp", "/tmp/kontiki", "/tmp", "/tmp/kafka-logs"],
    ["in a home that is mounted", "/home/ada/kontiki", "/home/ada", "/home/ada/data"],
    ["in any folder that is no volume", "/home/ada/shop/node", "/home", "/home/ada/shop/data"],
    ["in the root of the machine", "/kontiki", "/", "/data"],
    ["far from its folder", "/disk/kontiki/node-1", "/disk", "/disk/data"],
  ])("starts next to Kafka data %s", (_, folder, mount, kafkas) => {
    expect(beside(folder, mount, { [kafkas]: KAFKAS })).toBeNull();
  });

  test("starts next to another Kontiki node's data", () => {
    expect(beside("/data/node", "/data", { "/data/data": OURS })).toBeNull();
  });
});

test.each(["/data/node", "/data/node/quorum"])("a node with data in %s starts, with a warning", (own) => {
  expect(beside("/data/node", "/data", { "/data/data": KAFKAS, [own]: OURS })).toEqual({
    isRejected: false,
    message: expect.stringContaining("which this node does not use"),
  });
});

test("on a real volume, either the suggested setting or a takeover allows the node to start", ({ skip }) => {
  skip(process.platform === "win32", "volumes are Unix mount points");
  const volume = fs.mkdtempSync(join(tmpdir(), "kontiki-volume-"));
  onTestFinished(() => fs.rmSync(volume, { recursive: true }));
  fs.mkdirSync(`${volume}/data`);
  fs.writeFileSync(`${volume}/data/meta.properties`, KAFKAS);
  const environment = {
    KAFKA_NODE_ID: "2",
    KAFKA_PROCESS_ROLES: "broker",
    KAFKA_CONTROLLER_LISTENER_NAMES: "CONTROLLER",
    KAFKA_CONTROLLER_QUORUM_VOTERS: "1@localhost:9093",
    KAFKA_LOG_DIRS: `${volume}/node`,
  };
  const check = (more = {}) =>
    checkVolumes(processConfig(loadSettings(null, { ...environment, ...more }).settings), [volume]);
  expect(check).toThrow(/takeover\.settings.*kontiki\.ignore\.kafka\.data=true/);
  expect(fs.readdirSync(volume)).toEqual(["data"]);
  expect(check({ KONTIKI_IGNORE_KAFKA_DATA: "true" })).toBeNull();
  fs.mkdirSync(`${volume}/node`);
  fs.writeFileSync(`${volume}/node/takeover.json`, JSON.stringify(record("done", `${volume}/node`)));
  expect(check()).toBeNull();
});

test("a running node reports Kafka's files until the takeover is finished, and reads nothing without one", async () => {
  let state: TakeoverState = "done";
  const read: string[] = [];
  const disk = {
    readFile: async (path: string) => (read.push(path), Buffer.from(JSON.stringify(record(state, "/data/node")))),
  };
  expect(await keptKafkaFiles(disk, null)("/data/node")).toBe(false);
  const keeps = keptKafkaFiles(disk, record("done", "/data/node"));
  expect(await keeps("/added-since/node")).toBe(false);
  expect(read).toEqual([]);
  const seen = [];
  for (state of ["done", "finishing", "finished"] as const) seen.push(await keeps("/data/node"));
  expect(seen).toEqual([true, true, false]);
});
