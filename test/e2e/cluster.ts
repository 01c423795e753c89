/**
 * Real node processes on loopback, started from the build. Tests kill, freeze and restart them by node id. Cleanup
 * always runs, and ends only the processes that were started here.
 */
import { execFile, spawn, type ChildProcess, type ChildProcessWithoutNullStreams } from "node:child_process";
import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Coordinator } from "../../src/node/coordination-mode-setting-checks.js";
import { nodeSettings, OWN_TICK_MS } from "../../src/node/dev-settings.js";
import { freePorts, isPortFree } from "../../src/platform/host/network/free-ports.js";
import { until } from "../wait.mjs";
import { hasExited, launchKontiki, MAIN, settingsEnvironment, WITHOUT_EXTRA_CA_CERTS } from "../launch.mjs";

export { until };

const READY_MS = 60_000;

interface RunningNode {
  readonly process: ChildProcess | null;
  readonly ready: boolean;
  readonly lines: readonly string[];
}

type Settings = { readonly [name: string]: string };
type Ports = Pick<ProcessCluster, "ports" | "controllerPorts">;

interface Ended {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

/** For tests of client-visible behavior, which must be the same in both coordination modes. */
export const COORDINATORS: readonly Coordinator[] = ["raft", "zookeeper"];

export class ProcessCluster {
  readonly folder = mkdtempSync(join(tmpdir(), "kontiki-e2e-"));
  readonly nodes = new Map<number, RunningNode>();
  /** Kontiki's ZooKeeper server, if the cluster is coordinated by it. */
  zookeeper: RunningNode | null = null;

  private constructor(
    readonly ports: readonly number[],
    readonly controllerPorts: readonly number[],
    readonly more: Settings,
    readonly coordination: Coordinator,
    readonly settingsOf: (id: number, cluster: ProcessCluster) => Settings,
  ) {}

  /** @param settingsOf additional settings for an individual node */
  static async start(
    count: number,
    more: Settings = {},
    coordination: Coordinator = "raft",
    settingsOf: (id: number, cluster: ProcessCluster) => Settings = () => ({}),
  ): Promise<ProcessCluster> {
    if (!existsSync(MAIN)) throw new Error("there is no build: npm run build");
    const ports = await freePorts(2 * count);
    const cluster = new ProcessCluster(ports.slice(0, count), ports.slice(count), more, coordination, settingsOf);
    if (coordination === "zookeeper" && more["zookeeper.connect"] === undefined) cluster.launchZooKeeper();
    for (let id = 1; id <= count; id++) cluster.launch(id);
    try {
      await cluster.ready();
    } catch (error) {
      const tail = cluster.tail();
      await cluster.close();
      throw new Error(`${String(error)}\n${tail}`, { cause: error });
    }
    return cluster;
  }

  get brokers(): string[] {
    return this.ports.map((port) => `127.0.0.1:${port}`);
  }

  /**
   * Starts an additional node that is not listed in the other nodes' settings.
   * @returns the address of its controller listener
   */
  async join(): Promise<string> {
    const [port = 0, controllerPort = 0] = await freePorts(2);
    const id = this.ports.length + 1;
    this.launch(id, { ports: [...this.ports, port], controllerPorts: [...this.controllerPorts, controllerPort] });
    await until(READY_MS, "the new node has a disk", () =>
      existsSync(join(this.folder, `node-${id}`, "quorum", "meta.properties")),
    );
    return `127.0.0.1:${controllerPort}`;
  }

  get #zookeeperPort(): number {
    return this.controllerPorts[0] ?? 0;
  }

  launchZooKeeper(): void {
    const place = ["--host", "127.0.0.1", "--port", String(this.#zookeeperPort), "--data", this.folder];
    this.zookeeper = this.#start(["zookeeper", ...place, "--tick", String(OWN_TICK_MS)], {});
  }

  async killZooKeeper(): Promise<void> {
    this.zookeeper?.process?.kill("SIGKILL");
    await until(10_000, "ZooKeeper is gone", () => this.zookeeper?.process === null);
  }

  launch(id: number, places: Ports = this): void {
    this.nodes.set(id, this.#start(["node"], this.#variablesOf(id, places)));
  }

  #variablesOf(id: number, { ports, controllerPorts }: Ports): NodeJS.ProcessEnv {
    return settingsEnvironment([
      ...nodeSettings({
        index: id - 1,
        count: ports.length,
        ports,
        controllerPorts,
        data: this.folder,
        zookeeper: this.coordination === "zookeeper" ? `127.0.0.1:${this.#zookeeperPort}/clusters/e2e` : null,
      }),
      ...Object.entries(this.more),
      ...Object.entries(this.settingsOf(id, this)),
    ]);
  }

  #start(words: readonly string[], environment: NodeJS.ProcessEnv): RunningNode {
    const { child, printed } = launchKontiki(words, { env: environment });
    return {
      get process() {
        return hasExited(child) ? null : child;
      },
      // A dedicated controller logs no readiness, but the brokers' readiness shows that the quorum works.
      get ready() {
        return environment["KAFKA_PROCESS_ROLES"] === "controller" || printed.all.includes('"event":"node-ready"');
      },
      get lines() {
        return printed.all.split("\n").filter((line) => line !== "");
      },
    };
  }

  async ready(): Promise<void> {
    await until(READY_MS, "every node is ready", () => {
      const nodes = [...this.nodes.values()];
      if (nodes.some((node) => node.process === null && !node.ready))
        throw new Error(`a node has ended before it was ready\n${this.tail()}`);
      return nodes.every((node) => node.ready);
    });
  }

  async kill(id: number): Promise<void> {
    this.signal(id, "SIGKILL");
    await until(10_000, `node ${id} is gone`, () => this.nodes.get(id)?.process === null);
  }

  async stop(id: number): Promise<void> {
    this.signal(id, "SIGTERM");
    await until(30_000, `node ${id} has stopped`, () => this.nodes.get(id)?.process === null);
  }

  signal(id: number, name: NodeJS.Signals): void {
    this.nodes.get(id)?.process?.kill(name);
  }

  /** Starts a CLI command against this cluster, as a user would. */
  terminal(...words: readonly string[]): ChildProcessWithoutNullStreams {
    return spawn(process.execPath, [MAIN, ...words], { env: this.#environment });
  }

  /** Like `terminal`, but waits for the command to exit. */
  command(...words: readonly string[]): Promise<Ended> {
    return this.#run(words, this.#environment);
  }

  /** Runs a CLI command with the settings of a node. */
  commandOn(id: number, ...words: readonly string[]): Promise<Ended> {
    return this.#run(words, { ...process.env, ...this.#variablesOf(id, this) });
  }

  #run(words: readonly string[], env: NodeJS.ProcessEnv): Promise<Ended> {
    return new Promise((resolve) => {
      execFile(process.execPath, [MAIN, ...words], { env }, (error, stdout, stderr) =>
        resolve({ code: error === null ? 0 : Number(error.code), stdout, stderr }),
      );
    });
  }

  /** The output of `kontiki status --json`, even if the cluster is unhealthy. */
  async status(): Promise<unknown> {
    const { code, stdout, stderr } = await this.command("status", "--json");
    if (code !== 0 && code !== 2) throw new Error(`status ended with ${code}: ${stderr}`);
    return JSON.parse(stdout);
  }

  get #environment(): NodeJS.ProcessEnv {
    return { ...process.env, ...WITHOUT_EXTRA_CA_CERTS, KONTIKI_BOOTSTRAP: this.brokers.join(",") };
  }

  /** The last log lines of every node, for failure messages. */
  tail(): string {
    const lines = (name: string, { lines: all }: RunningNode) => `${name}:\n${all.slice(-15).join("\n")}`;
    return [
      ...[...this.nodes].map(([id, node]) => lines(`node ${id}`, node)),
      ...(this.zookeeper === null ? [] : [lines("zookeeper", this.zookeeper)]),
    ].join("\n");
  }

  async close(): Promise<void> {
    const all = [...this.nodes.values(), ...(this.zookeeper === null ? [] : [this.zookeeper])];
    for (const node of all) node.process?.kill("SIGKILL");
    await until(10_000, "all nodes are gone", () => all.every((node) => node.process === null));
    rmSync(this.folder, { recursive: true, force: true });
  }
}

let rowOffset = 0;

/**
 * Returns the first of `count` consecutive free ports. The ports 1000 higher are also free, as `kontiki dev` requires.
 */
export async function freeRow(count: number): Promise<number> {
  const [start = 0, end = 0] = (process.env["TEST_KONTIKI_ROWS"] ?? "21000-22000").split("-").map(Number);
  for (let tries = 0; tries < end - start; tries++) {
    if (start + rowOffset + count > end) rowOffset = 0;
    const first = start + rowOffset;
    rowOffset += count;
    const row = Array.from({ length: count }, (_, i) => [first + i, first + 1_000 + i]).flat();
    if ((await Promise.all(row.map((port) => isPortFree("127.0.0.1", port)))).every(Boolean)) return first;
  }
  throw new Error(`no ${count} ports in a row are free between ${start} and ${end}`);
}
