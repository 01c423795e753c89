/**
 * Three nodes in an IPv6-only network: configured by address, by names that resolve only to IPv6, and while no name
 * server responds.
 */
import type { ChildProcess } from "node:child_process";
import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterEach, expect, test } from "vitest";
import { addressText } from "../../src/platform/world/host-port-format.js";
import { until } from "../e2e/cluster.js";
import { lacksMachines, Machines } from "./machines.js";

const MAIN = join(__dirname, "../../dist/main.js");
const NAMES = ["node-0", "node-1", "node-2"];
const why = lacksMachines();
if (why !== null) console.warn(`IPv6 alone is not tried: ${why}`);

let machines: Machines | null = null;
afterEach(async () => {
  await machines?.end();
  machines = null;
});

interface Node {
  readonly process: ChildProcess;
  readonly lines: string[];
}

function launch(on: Machines, id: number, hostOf: (name: string) => string, clientsAt = hostOf): Node {
  const name = NAMES[id] ?? "";
  const at = (port: number, host = hostOf(name)) => addressText({ host, port });
  const settings = {
    "node.id": id,
    "process.roles": "broker,controller",
    "controller.listener.names": "CONTROLLER",
    "controller.quorum.voters": NAMES.map((one, i) => `${i}@${at(9093, hostOf(one))}`).join(","),
    listeners: "PLAINTEXT://:9092,REPLICATION://:9091,CONTROLLER://:9093", // The same listeners as in the chart.
    "advertised.listeners": `PLAINTEXT://${at(9092, clientsAt(name))},REPLICATION://${at(9091)}`,
    "inter.broker.listener.name": "REPLICATION",
    "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,REPLICATION:PLAINTEXT,CONTROLLER:PLAINTEXT",
    "kontiki.http.listener": ":8080",
    "log.dirs": join(on.folder, name),
    "default.replication.factor": 3,
    "min.insync.replicas": 2,
  };
  const file = join(on.folder, `${name}.properties`);
  writeFileSync(
    file,
    Object.entries(settings)
      .map(([setting, value]) => `${setting}=${value}\n`)
      .join(""),
  );
  const child = on.launch(name, [process.execPath, MAIN, "node", "--config", file]);
  const lines: string[] = [];
  for (const stream of [child.stdout, child.stderr])
    stream?.on("data", (chunk: Buffer) => void lines.push(...chunk.toString("utf8").split("\n")));
  return { process: child, lines };
}

async function ready(nodes: readonly Node[]): Promise<void> {
  await until(60_000, "every node is ready", () => {
    const dead = nodes.find((node) => node.process.exitCode !== null);
    if (dead !== undefined) throw new Error(`a node has ended\n${dead.lines.slice(-10).join("\n")}`);
    return nodes.every(isReady);
  });
}

const isReady = (node: Node) => node.lines.some((line) => line.includes('"event":"node-ready"'));

const HOSTS: readonly (readonly [what: string, hosts: (on: Machines) => (name: string) => string])[] = [
  ["addresses", (on) => (name) => on.addressOf(name)],
  ["names", () => (name) => name],
];

test.runIf(why === null).each(HOSTS)(
  "an IPv6-only cluster bootstraps, serves writes and reads, and is reached by its %s",
  async (_, hosts) => {
    if (!existsSync(MAIN)) throw new Error("there is no build: npm run build");
    const on = (machines = await Machines.start(NAMES));
    const hostOf = hosts(on);
    await ready(NAMES.map((_name, id) => launch(on, id, hostOf)));
    const kontiki = (input: string, ...words: readonly string[]) =>
      on.feed(
        null,
        [process.execPath, MAIN, ...words, "--bootstrap", addressText({ host: hostOf("node-1"), port: 9092 })],
        input,
      );

    expect(await kontiki("", "topics", "create", "t", "--partitions", "3")).toMatchObject({ code: 0 });
    expect(await kontiki("a\nb\nc\n", "produce", "t")).toMatchObject({ code: 0, stdout: "3 records acknowledged\n" });
    expect((await kontiki("", "consume", "t", "--no-follow")).stdout.split("\n").sort()).toEqual(["", "a", "b", "c"]);
    const checked = await kontiki("", "check", "--json");
    expect(JSON.parse(checked.stdout)).toMatchObject({
      healthy: true,
      listener: "PLAINTEXT",
      brokers: NAMES.map((name, id) => ({
        id,
        address: addressText({ host: hostOf(name), port: 9092 }),
        reached: true,
      })),
    });
    const probe = await on.run(
      null,
      process.execPath,
      "-e",
      `fetch("http://${addressText({ host: hostOf("node-2"), port: 8080 })}/ready").then((answer) => process.exit(answer.ok ? 0 : 1))`,
    );
    expect(probe).toMatchObject({ code: 0 });
  },
  180_000,
);

test.runIf(why === null)(
  "open connections survive a DNS outage, and a restarted node finds its peers once DNS is back",
  async () => {
    const on = (machines = await Machines.start(NAMES));
    const nodes = NAMES.map((_, id) => launch(on, id, (name) => name));
    await ready(nodes);
    const words = (at: number, ...more: readonly string[]) => [
      process.execPath,
      MAIN,
      ...more,
      "--bootstrap",
      `node-${at}:9092`,
    ];
    expect(await on.run(null, ...words(0, "topics", "create", "t", "--partitions", "1"))).toMatchObject({ code: 0 });
    const { partitions } = JSON.parse(
      (await on.run(null, ...words(0, "topics", "describe", "t", "--json"))).stdout,
    ) as { readonly partitions: readonly { readonly leader: number }[] };
    const { quorum } = JSON.parse((await on.run(null, ...words(0, "status", "--json"))).stdout) as {
      readonly quorum: { readonly leader: number };
    };
    const leader = partitions[0]?.leader ?? 0;
    // Pick a node that leads nothing, so that no new leader has to be found without DNS.
    const victim = [0, 1, 2].find((id) => id !== leader && id !== quorum.leader) ?? 0;
    const [producer, consumer] = [
      on.launch(null, words(leader, "produce", "t")),
      on.launch(null, words(leader, "consume", "t")),
    ];
    let seen = "";
    consumer.stdout?.on("data", (chunk: Buffer) => (seen += chunk.toString("utf8")));
    const passes = async (line: string) => {
      producer.stdin?.write(`${line}\n`);
      await until(20_000, `"${line}" is acknowledged and read`, () => seen.endsWith(`${line}\n`));
    };
    await passes("before");

    await on.know([]);
    for (let i = 0; i < 5; i++) await passes(`meanwhile ${i}`);
    const { stdout } = await on.run(`node-${victim}`, "sh", "-c", "ss -Hltnp | grep -o 'pid=[0-9]*' | head -1");
    expect(await on.run(null, "kill", "-9", stdout.trim().replace("pid=", ""))).toMatchObject({ code: 0 });
    const back = launch(on, victim, (name) => name);
    await passes("with one node less");
    expect(isReady(back)).toBe(false);

    await on.know(NAMES);
    await ready([back]);
    await passes("after");
  },
  180_000,
);

/** A DNS server that receives queries and never responds. */
const SILENT_SERVER = `require("node:dgram").createSocket("udp6").bind(53, "fd91::ff", () => console.log("silent"));`;

test.runIf(why === null)(
  "with an unresponsive name server, losing a node costs only seconds, even with a leader election",
  async () => {
    const on = (machines = await Machines.start(NAMES));
    const addresses = (name: string) => on.addressOf(name);
    await ready(NAMES.map((_, id) => launch(on, id, (name) => name, addresses)));
    const bootstrap = NAMES.map((name) => addressText({ host: on.addressOf(name), port: 9092 })).join(",");
    const kontiki = (input: string, ...words: readonly string[]) =>
      on.feed(null, [process.execPath, MAIN, ...words, "--bootstrap", bootstrap], input);
    expect(await kontiki("", "topics", "create", "t", "--partitions", "1")).toMatchObject({ code: 0 });
    expect(await kontiki("before\n", "produce", "t")).toMatchObject({ code: 0 });
    const { partitions } = JSON.parse((await kontiki("", "topics", "describe", "t", "--json")).stdout) as {
      readonly partitions: readonly { readonly leader: number }[];
    };

    const server = on.launch(null, [process.execPath, "-e", SILENT_SERVER]);
    await new Promise((resolve) => server.stdout?.once("data", resolve));
    await on.file("/etc/resolv.conf", "nameserver fd91::ff\n");
    await on.know([]);
    await on.must("ip", "link", "set", `to-${partitions[0]?.leader}`, "down");
    const beganMs = Date.now();
    expect(await kontiki("after\n", "produce", "t")).toMatchObject({ code: 0 });
    // An election takes a few seconds, whereas a hanging DNS query takes ten or more.
    expect(Date.now() - beganMs).toBeLessThan(15_000);
  },
  180_000,
);
