/**
 * Backup, restore and copy of one topic: the memory of each command in 1 GiB, as in the chart's backup job, and the
 * memory and longest event-loop stretch of brokers in 512 MiB. Needs cgroups, as `aged` does.
 *
 *   npm run bench -- large-topic [--mib 1024] [--value-bytes 16384] [--target-nodes 1] [--dist DIR] [--cgroup DIR]
 *
 * Each batch has one record, so small values show the costs that grow with the number of batches.
 */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { parseArgs } from "../arguments.mjs";
import { Cgroup } from "../aged/cgroups.mjs";
import { checked, MIB, range, sum } from "../aged/client.mjs";
import { Cluster } from "../aged/cluster.mjs";
import { oneRecord } from "../aged/loads.mjs";
import { measure } from "../aged/measure.mjs";
import { DIST } from "../lib/processes.mjs";
import { short, table } from "../report/table.mjs";

const { values: options } = parseArgs({
  options: {
    mib: { type: "string", default: "1024" },
    "value-bytes": { type: "string", default: "16384" },
    "target-nodes": { type: "string", default: "1" },
    dist: { type: "string", default: DIST },
    cgroup: { type: "string" },
  },
});
const [TOPIC, PARTITIONS] = ["large", 6];
const rows = [["", "Time, s", "Command, MiB", "Broker, MiB", "Stretch, ms"]];
process.on("SIGINT", () => undefined); // Ctrl-C ends the child processes, and the resulting error cleans up

async function withCluster(count, work) {
  const cluster = await Cluster.make(count, resolve(options.dist));
  try {
    const logPrefix = join(cluster.data, "output");
    await cluster.configure({ memoryMib: 512, cgroup: options.cgroup, logPrefix, retentionCheckMs: 300_000 });
    await Promise.all(cluster.ids.map((id) => cluster.launch(id)));
    await work(cluster);
  } finally {
    await cluster.end();
  }
}

/** @returns the number of records */
async function fill({ client }) {
  await client.untilServed(TOPIC, await client.createTopic(TOPIC, PARTITIONS, 1));
  const batch = oneRecord({}, randomBytes(Number(options["value-bytes"])));
  const partitions = range(PARTITIONS * Math.min(200, Math.ceil(MIB / batch.length))).map((i) => i % PARTITIONS);
  let records = 0;
  for (; records * batch.length < Number(options.mib) * MIB; records += partitions.length)
    for (const errorCode of await client.send(1, TOPIC, partitions, batch)) checked({ errorCode });
  return records;
}

async function runCommand(cluster, words) {
  const cgroup = new Cgroup(`kontiki-command-${process.pid}`, 1024 * MIB, options.cgroup);
  const [program, ...args] = cgroup.wrap([
    process.execPath,
    join(cluster.dist, "main.js"),
    ...words,
    "--bootstrap",
    cluster.brokers[0],
  ]);
  const child = spawn(program, args, { stdio: ["ignore", "ignore", "inherit"] });
  let peakKib = 0;
  const timer = setInterval(() => {
    peakKib = Number(/VmHWM:\s+(\d+)/.exec(readFileSync(`/proc/${child.pid}/status`, "utf8"))?.[1] ?? peakKib);
  }, 100);
  const exited = once(child, "exit").finally(() => clearInterval(timer));
  const { error, seconds, peakMib, stretchMs } = await measure(cluster, null, () => exited);
  child.kill("SIGKILL"); // it still runs if a node has crashed
  const [code, signal] = await exited;
  cgroup.remove();
  rows.push([words[0], ...[seconds, peakKib / 1024, peakMib, stretchMs].map(short)]);
  assert(code === 0 && error === undefined, `${words[0]} failed: ${error ?? signal ?? code}`);
}

await withCluster(1, async (source) => {
  const records = await fill(source);
  const store = join(source.data, "backup");
  const replicas = options["target-nodes"];
  await runCommand(source, ["backup", "--to", store]);
  for (const words of [
    ["restore", "--from", store],
    ["copy", "--from", source.brokers[0], "--topic", TOPIC],
  ]) {
    await withCluster(Number(replicas), async (target) => {
      await runCommand(target, [...words, "--replicas", replicas]);
      assert.equal(sum(await target.client.offsets(TOPIC, -1)), records);
    });
  }
}).finally(() => console.log(table(rows)));
