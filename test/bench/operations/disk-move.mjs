/**
 * Moves a partition between two folders of one node while a producer writes to it: how long that takes, what it costs the node, and how long writes wait.
 *
 *   npm run bench -- disk-move [MiB] [FOLDER FOLDER]     by default 1024 MiB, and two temporary folders on one disk
 */
import { execFile } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { loadavg, tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { promisify } from "node:util";
import "../arguments.mjs";
import { Nodes, pause, until } from "../../harness/foreign/nodes.mjs";

const MAIN = resolve(import.meta.dirname, "../../../dist/main.js");
const [mib = "1024", ...parents] = process.argv.slice(2);
const [home, ...disks] = [tmpdir(), parents[0] ?? tmpdir(), parents[1] ?? tmpdir()].map((parent) =>
  mkdtempSync(join(parent, "kontiki-move-")),
);
const nodes = await Nodes.start(home, 1, { "log.dirs": disks.join(), "log.segment.bytes": 256 << 20 });
const kontiki = (...words) => promisify(execFile)(process.execPath, [MAIN, ...words, "--bootstrap", nodes.brokers[0]]);

function cpuSeconds() {
  const fields = readFileSync(`/proc/${nodes.pidOf(1)}/stat`, "utf8").split(") ")[1].split(" "); // prettier-ignore
  return (Number(fields[11]) + Number(fields[12])) / 100;
}

try {
  await kontiki("topics", "create", "t", "--partitions", "1");
  await until(30, "the topic has a leader", () => nodes.inSync(["t"]));
  await kontiki("topics", "move", "t", "--disk", disks[0]);
  const writer = nodes.client({ retries: 0 }).producer(); // any error ends the run
  await writer.connect();
  const write = (bytes) => writer.send({ topic: "t", messages: [{ value: Buffer.alloc(bytes, "x") }] });
  for (let i = 0; i < 2 * Number(mib); i++) await write(512 * 1024);

  async function measure(name, work) {
    const [waits, sinceMs, cpuBefore] = [[], performance.now(), cpuSeconds()];
    let isOver = false;
    const done = work().finally(() => (isOver = true));
    for (; !isOver; await pause(5)) {
      const sentMs = performance.now();
      await write(1024);
      waits.push(performance.now() - sentMs);
    }
    await done;
    waits.sort((a, b) => a - b);
    const [p50, p99, max] = [0.5, 0.99, 1].map((share) => waits[Math.ceil(share * waits.length) - 1].toFixed(0));
    const [seconds, cpu] = [(performance.now() - sinceMs) / 1000, cpuSeconds() - cpuBefore];
    console.log(
      `${name.padEnd(12)} ${seconds.toFixed(1)} s, node's CPU ${cpu.toFixed(1)} s; ${waits.length} writes: median ${p50} ms, p99 ${p99} ms, longest ${max} ms`,
    );
  }
  console.log(`${mib} MiB; load ${loadavg()[0].toFixed(1)}`);
  await measure("no move", () => pause(5_000));
  await measure("move", () => kontiki("topics", "move", "t", "--disk", disks[1]));
  await measure("at 100 MiB/s", () => kontiki("topics", "move", "t", "--disk", disks[0], "--throttle", "100MiB"));
  await writer.disconnect();
} finally {
  await nodes.close();
  for (const disk of disks) rmSync(disk, { recursive: true, force: true });
}
