import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { freePorts } from "../../src/platform/host/network/free-ports.js";

const MIB = 2 ** 20;
const ROOT = join(__dirname, "../..");
const MAIN = join(ROOT, "dist/main.js");
const LIMIT = { KONTIKI_MEMORY_LIMIT_BYTES: `${24_576 * MIB}` };

const node = process.execPath;
let directory = "";

beforeAll(() => {
  directory = fs.mkdtempSync(join(tmpdir(), "kontiki-memory-"));
});
afterAll(() => fs.rmSync(directory, { recursive: true, force: true }));

async function configFile(...more: readonly string[]): Promise<string> {
  const [port, controllerPort] = await freePorts(2);
  const own = fs.mkdtempSync(join(directory, "node-"));
  const lines = [
    "node.id=1",
    "process.roles=broker,controller",
    "controller.listener.names=CONTROLLER",
    `controller.quorum.voters=1@127.0.0.1:${controllerPort}`,
    `listeners=PLAINTEXT://127.0.0.1:${port},CONTROLLER://127.0.0.1:${controllerPort}`,
    `log.dirs=${own}/data`,
  ];
  fs.writeFileSync(join(own, "node.properties"), [...lines, ...more].join("\n"));
  return join(own, "node.properties");
}

/** Starts a node, and stops it with a signal to the original process id. @returns its `memory-limit` event */
async function limitOf([program = "", ...args]: readonly string[], variables = {}, until = "memory-limit") {
  const child = spawn(program, args, { env: variables, stdio: ["ignore", "pipe", "inherit"] });
  onTestFinished(() => void child.kill("SIGKILL"));
  const exited = once(child, "exit");
  const events: { readonly event?: string; readonly heapBytes: number; readonly detail?: string }[] = [];
  for await (const line of createInterface(child.stdout)) {
    events.push(JSON.parse(line) as (typeof events)[number]);
    if (events.at(-1)?.event === until) child.kill("SIGTERM");
  }
  expect(await exited).toEqual([0, null]);
  const limits = events.filter(({ event }) => event === "memory-limit");
  expect(limits).toHaveLength(1);
  return limits[0];
}

describe("a node's heap", () => {
  test("is half of the limit in its configuration file", async () => {
    const file = await configFile(`kontiki.memory.limit.bytes=${256 * MIB}`);
    const event = await limitOf([node, MAIN, "node", "--config", file], {}, "node-ready");
    expect(event).toMatchObject({ limitBytes: 256 * MIB, source: "kontiki.memory.limit.bytes", heapBytes: 128 * MIB });
    expect(event).not.toHaveProperty("detail");
  });

  test("exceeds the default of Node.js, with the image's start script and a variable", async () => {
    const command = [node, join(ROOT, "dist/cli/image/main.js"), "kafka-server-start", await configFile()];
    expect(await limitOf(command, LIMIT)).toMatchObject({ heapBytes: 12_288 * MIB });
  });

  test("keeps the operator's size, and the log names the option", async () => {
    const variables = { ...LIMIT, NODE_OPTIONS: "--max-old-space-size=300" };
    const event = await limitOf([node, MAIN, "node", "--config", await configFile()], variables);
    expect(event?.heapBytes).toBe(300 * MIB);
    expect(event?.detail).toContain("--max-old-space-size=12288");
  });

  test("keeps its default size if the configuration comes from a pipe", async () => {
    const script = 'exec "$0" "$1" node --config <(/bin/cat "$2")';
    const event = await limitOf(["/bin/bash", "-c", script, node, MAIN, await configFile()], LIMIT);
    expect(event?.detail).toContain("--max-old-space-size=12288");
  });

  test("keeps its default size with a preloaded module, which keeps its inherited descriptor", async () => {
    const [preload, output] = [join(directory, "preload.cjs"), join(directory, "preload.txt")];
    fs.writeFileSync(preload, 'if (require("worker_threads").isMainThread) require("fs").writeSync(3, "loaded");');
    const script = 'exec "$0" --require "$1" "$2" node --config "$3" 3>"$4"';
    const event = await limitOf(["/bin/bash", "-c", script, node, preload, MAIN, await configFile(), output], LIMIT);
    expect(event?.detail).toContain("--max-old-space-size=12288");
    expect(fs.readFileSync(output, "utf8")).toBe("loaded");
  });

  test("keeps its default size in another program's process", async () => {
    const program = join(directory, "program.cjs");
    fs.writeFileSync(program, `require(${JSON.stringify(MAIN)});`);
    const event = await limitOf([node, program, "node", "--config", await configFile()], LIMIT);
    expect(event?.detail).toContain("--max-old-space-size=12288");
  });
});

test.each([
  [[], ["--no-memory-reducer", "--initial-old-space-size=64"]],
  [["--memory-reducer"], ["--memory-reducer"]],
])("a node that has a heap size and the flags %j runs with %j", async (given, expected) => {
  const env = { ...LIMIT, NODE_OPTIONS: "--max-old-space-size=300" };
  const args = [...given, MAIN, "node", "--config", await configFile()];
  const child = spawn(node, args, { env, stdio: ["ignore", "pipe", "inherit"] });
  onTestFinished(() => void child.kill("SIGKILL"));
  await once(child.stdout, "data");
  const command = execFileSync("ps", ["-ww", "-o", "args=", "-p", `${child.pid}`], { encoding: "utf8" });
  expect(command.split(" ").filter((word) => word.startsWith("--"))).toEqual([...expected, "--config"]);
  child.kill("SIGKILL");
  await once(child, "exit");
});

test("a thread has the process's memory limit, and keeps its own heap limit despite a percentage", () => {
  const host = JSON.stringify(join(ROOT, "dist/platform/host/"));
  const report = `require("node:worker_threads").parentPort.postMessage(require(${host} + "process/memory-limits.js").memoryLimits())`;
  const script = `
    require(${host} + "process/memory-limits.js").fixProcessLimit({ bytes: ${300 * MIB}, source: "a test" });
    require(${host} + "threads/start-worker.js").startWorker(${JSON.stringify(report)}, { eval: true }, 64)
      .on("message", (limits) => console.log(JSON.stringify(limits)));`;
  const output = execFileSync(node, ["--max-old-space-size-percentage=50", "-e", script], { encoding: "utf8" });
  const limits = JSON.parse(output) as { readonly processBytes: number; readonly heapBytes: number };
  expect(limits.processBytes).toBe(300 * MIB);
  expect(limits.heapBytes).toBeLessThanOrEqual((64 + 192) * MIB); // includes the young generation
});
