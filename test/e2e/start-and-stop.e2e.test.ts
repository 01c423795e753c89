/**
 * How a node starts with Kafka's default listeners, and how a node and `kontiki dev` stop: on a signal at any point
 * during startup, as PID 1, when the terminal closes, and when npm exits.
 */
import { spawnSync, type ChildProcess } from "node:child_process";
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { afterAll, describe, expect, test } from "vitest";
import { nodeSettings } from "../../src/node/dev-settings.js";
import { withCluster } from "../../src/cli/run-cluster-command.js";
import { freePorts } from "../../src/platform/host/network/free-ports.js";
import { machineName } from "../../src/platform/host/process/canonical-hostname.js";
import { MetadataRequest, MetadataResponse } from "../../src/protocol/wire/messages/03-metadata.js";
import { hasExited, launch, MAIN, settingsEnvironment, type LaunchOptions } from "../launch.mjs";
import { freeRow, until } from "./cluster.js";

const folder = mkdtempSync(join(tmpdir(), "kontiki-stop-"));
const children: ChildProcess[] = [];

afterAll(() => {
  for (const child of children) if (!hasExited(child)) child.kill("SIGKILL");
  rmSync(folder, { recursive: true, force: true });
});

function start(command: string, words: readonly string[], options: LaunchOptions) {
  const { child, printed } = launch(command, words, options);
  children.push(child);
  // Some nodes outlive their shell and keep its pipes open, so this does not wait for the end of the output.
  const ended = new Promise((resolve) => child.on("exit", (code, signal) => resolve(code ?? signal)));
  return { child, ended, said: () => printed.all };
}

async function nodeEnvironment(data: string): Promise<NodeJS.ProcessEnv> {
  const ports = await freePorts(2);
  const settings = nodeSettings({
    index: 0,
    count: 1,
    ports: ports.slice(0, 1),
    controllerPorts: ports.slice(1),
    data,
  });
  return settingsEnvironment(settings);
}

test("a listener without a host advertises the machine's host name", async () => {
  const { KAFKA_ADVERTISED_LISTENERS: _, ...environment } = await nodeEnvironment(join(folder, "named"));
  const [port, controllerPort] = (environment["KAFKA_LISTENERS"] ?? "").match(/\d+(?=,|$)/g) ?? [];
  environment["KAFKA_LISTENERS"] = `PLAINTEXT://:${port},CONTROLLER://:${controllerPort}`;
  const { child, ended, said } = start(process.execPath, [MAIN, "node"], { env: environment });
  await until(30_000, "the node is ready", () => said().includes('"event":"node-ready"'));
  const { brokers } = await withCluster({ bootstrap: `127.0.0.1:${port}` }, "nothing", (client) =>
    client.ask(MetadataRequest, MetadataResponse, { topics: [], allowAutoTopicCreation: false }),
  );
  expect(brokers.map((broker) => `${broker.host}:${broker.port}`)).toEqual([`${await machineName()}:${port}`]);
  child.kill("SIGTERM");
  expect(await ended).toBe(0);
});

test("two simultaneous stop signals cause one clean shutdown", async () => {
  const data = join(folder, "twice");
  const { child, ended, said } = start(process.execPath, [MAIN, "node"], { env: await nodeEnvironment(data) });
  await until(30_000, "the node is ready", () => said().includes('"event":"node-ready"'));
  child.kill("SIGTERM");
  child.kill("SIGINT");
  expect(await ended).toBe(0);
  expect(existsSync(join(data, "node-1/.kafka_cleanshutdown"))).toBe(true);
});

test("a node with a low open file limit reports it, still holds many logs, and shuts down cleanly", async () => {
  const environment = await nodeEnvironment(join(folder, "few"));
  const { child, ended, said } = start("sh", ["-c", `ulimit -n 80; exec "$0" "$1" node`, process.execPath, MAIN], {
    env: environment,
  });
  await until(30_000, "the node is ready", () => said().includes('"event":"node-ready"'));
  expect(said()).toMatch(/open file limit of this process is 80, .* require about 500: .*ulimit -n/);
  const [port] = (environment["KAFKA_LISTENERS"] ?? "").match(/\d+(?=,)/) ?? [];
  const kontiki = (input: string, ...words: readonly string[]) =>
    spawnSync(process.execPath, [MAIN, ...words, "--bootstrap", `127.0.0.1:${port}`], {
      input,
      encoding: "utf8",
      timeout: 60_000,
    });
  expect(kontiki("", "topics", "create", "many", "--partitions", "200")).toMatchObject({ status: 0 });
  expect(kontiki("a\n".repeat(2_000), "produce", "many")).toMatchObject({ status: 0 });
  child.kill("SIGTERM");
  expect(await ended, said()).toBe(0);
});

const lives = (pid: number) =>
  existsSync(`/proc/${pid}`) && !/^State:\tZ/m.test(readFileSync(`/proc/${pid}/status`, "utf8"));

const NAMESPACE = ["--pid", "--fork", "--mount-proc"];
const mayBeFirst = process.platform === "linux" && spawnSync("unshare", [...NAMESPACE, "true"]).status === 0;
if (!mayBeFirst)
  console.warn("SKIPPED: this user may not make a process namespace (unshare --pid): nothing is tried as process 1");

describe.skipIf(!mayBeFirst)("a node that runs as PID 1 exits with 0 when it is stopped", () => {
  const catches = (pid: number) =>
    (BigInt(`0x${/^SigCgt:\s*(\w+)/m.exec(readFileSync(`/proc/${pid}/status`, "utf8"))?.[1] ?? "0"}`) >> 14n) & 1n;
  const moments: readonly (readonly [string, (pid: number, data: string, said: string) => boolean])[] = [
    // Until a handler is installed, the kernel drops signals to PID 1.
    ["while Node itself starts", (pid) => catches(pid) === 1n],
    ["before its logs are open", (_, data) => existsSync(join(data, "node-1/quorum"))],
    ["when it is ready", (_, __, said) => said.includes('"event":"node-ready"')],
  ];

  test.each(moments)("%s", async (name, come) => {
    const data = join(folder, name.replaceAll(" ", "-"));
    const { child, ended, said } = start("unshare", [...NAMESPACE, process.execPath, MAIN, "node"], {
      env: await nodeEnvironment(data),
    });
    const first = () => Number(readFileSync(`/proc/${child.pid}/task/${child.pid}/children`, "utf8"));
    const end = Date.now() + 30_000;
    while (!(
      first() > 0 &&
      readFileSync(`/proc/${first()}/comm`, "utf8") !== "unshare\n" &&
      come(first(), data, said())
    )) {
      if (Date.now() > end) throw new Error(`never ${name}: ${said()}`);
      await new Promise((resolve) => setTimeout(resolve, 1));
    }
    const pid = first();
    process.kill(pid, "SIGTERM");
    const late = setTimeout(() => process.kill(pid, "SIGKILL"), 10_000);
    expect(await ended, said()).toBe(0);
    clearTimeout(late);
  });
});

const linux = process.platform === "linux"; // On other systems, nohup can be detected only by its name.

describe.runIf(linux)("a closed terminal", () => {
  test.each([
    ["stops a node", `exec "$0" "$1" node`, false],
    ["does not stop a node under nohup", `_=/usr/bin/nohup; export _; exec nohup "$0" "$1" node`, true],
    ["does not stop a node of a script that ignores it", `trap "" HUP; "$0" "$1" node & echo "pid $!"; wait $!`, true],
  ])("%s", async (name, script, staysOn) => {
    const { child, ended, said } = start("sh", ["-c", script, process.execPath, MAIN], {
      env: await nodeEnvironment(join(folder, name.replaceAll(" ", "-"))),
    });
    await until(30_000, "the node is ready", () => said().includes('"event":"node-ready"'));
    const pid = Number(/^pid (\d+)$/m.exec(said())?.[1] ?? child.pid);
    process.kill(pid, "SIGHUP");
    // Signals are handled in order, so the logged reason shows which signal stopped the node.
    if (staysOn) process.kill(pid, "SIGTERM");
    await ended;
    expect(said()).toContain(`"why":"${staysOn ? "SIGTERM" : "SIGHUP"}","msg":"stopping"`);
  });
});

test.runIf(linux)("a node started in the background keeps running after its parent exits", async () => {
  const background = `"$0" "$1" node & echo "pid $!"`;
  const { ended, said } = start("sh", ["-c", background, process.execPath, MAIN], {
    env: await nodeEnvironment(join(folder, "daemon")),
  });
  await ended;
  await until(30_000, "the node is ready", () => said().includes('"event":"node-ready"'));
  const pid = Number(/^pid (\d+)$/m.exec(said())?.[1]);
  try {
    // Long enough for several polls by a process that watches its parent.
    await new Promise((resolve) => setTimeout(resolve, 1_500));
    expect(said()).not.toContain("stopping");
  } finally {
    process.kill(pid, "SIGTERM");
  }
  await until(20_000, "it has ended", () => !lives(pid));
});

describe.runIf(linux)("killing only the npm process also stops its nodes", () => {
  const ways: readonly (readonly [string, ...string[]])[] = [
    ["npm", "start", "--"],
    ["npx", "kontiki", "dev"],
    ["npx", "kontiki", "node"],
  ];

  test.each(
    ways.flatMap((way) => (["SIGTERM", "SIGKILL"] as const).map((signal) => [way.join(" "), signal, way] as const)),
  )("%s, %s", async (name, signal, [npm, ...words]) => {
    const project = join(folder, `${name}-${signal}`.replaceAll(" ", "-"));
    const command = join(project, "node_modules/.bin/kontiki");
    mkdirSync(dirname(command), { recursive: true });
    writeFileSync(command, `#!/bin/sh\necho "process: $$"\nexec "${process.execPath}" "${MAIN}" "$@"\n`, {
      mode: 0o755,
    });
    const { scripts } = JSON.parse(readFileSync(join(__dirname, "../../package.json"), "utf8")) as {
      readonly scripts: { readonly start: string };
    };
    writeFileSync(
      join(project, "package.json"),
      JSON.stringify({ name: "x", version: "1.0.0", scripts: { start: scripts.start.replace("dist/main.js", MAIN) } }),
    );
    const data = join(project, "data");
    const options = words.includes("node") ? [] : ["--nodes", "1", "--port", String(await freeRow(1)), "--data", data];
    const { child, said } = start(npm, [...words, ...options], {
      cwd: project,
      env: await nodeEnvironment(data),
    });
    await until(60_000, "the cluster is ready", () => /^processes: \d+$|"event":"node-ready"/m.test(said()));
    const started = [...said().matchAll(/^process(?:es)?: (\d+)$/gm)].map(([, pid]) => Number(pid));
    expect(started.length).toBeGreaterThan(0);
    child.kill(signal);
    try {
      await until(20_000, "all have ended", () => !started.some(lives));
    } finally {
      for (const pid of started.filter(lives)) process.kill(pid, "SIGKILL");
    }
    expect(existsSync(join(data, "node-1/.kafka_cleanshutdown")), "they ended in good order").toBe(true);
  });
});
