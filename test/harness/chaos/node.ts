/**
 * One node in its own process, which fault injectors stop and start. If it exits on its own, it is restarted after a
 * short delay, as a supervisor would do, and the exit is reported. Such an exit is acceptable only if a fault explains
 * it.
 */
import { spawn, type ChildProcess } from "node:child_process";
import { createWriteStream, type WriteStream, writeFileSync } from "node:fs";
import { join } from "node:path";
import { nodeSettings } from "../../../src/node/dev-settings.js";
import { sleep, within } from "./commands.js";
import type { Disk } from "./disk.js";

export const MAIN = join(process.cwd(), "dist/main.js");
export const PORT = 9092;
const CONTROLLER_PORT = 9093;
const HTTP_PORT = 8080;
const AGAIN_MS = 1_000;
const READY_MS = 60_000;
const STOP_MS = 30_000;
const LINES_KEPT = 400;

export interface NodeOptions {
  readonly id: number;
  readonly hosts: readonly string[];
  readonly folder: string;
  readonly disk: Disk;
  /** The command prefix that runs the node in its network namespace. */
  readonly before: readonly string[];
  readonly runtimeFlags: readonly string[];
  readonly environment: NodeJS.ProcessEnv;
  readonly settings: { readonly [name: string]: string };
  /** Called when the process exits without having been stopped or killed by the harness. */
  readonly onFall: (node: ChaosNode, how: string) => void;
}

export class ChaosNode {
  readonly id: number;
  readonly host: string;
  readonly disk: Disk;
  starts = 0;
  /** The total number of log lines so far. Only the most recent lines are kept. */
  lineCount = 0;
  /** The error messages that the node logged, with their counts. */
  readonly errors = new Map<string, number>();
  readonly #lines: string[] = [];
  readonly #log: WriteStream;
  readonly #config: string;
  #process: ChildProcess | null = null;
  #wanted = false;
  #isReady = false;

  constructor(readonly options: NodeOptions) {
    const { id, hosts, folder, disk } = options;
    this.id = id;
    this.host = hosts[id - 1] ?? "";
    this.disk = disk;
    this.#log = createWriteStream(join(folder, `node-${id}.log`), { flags: "a" });
    this.#config = join(folder, `node-${id}.properties`);
    this.configure(options.settings);
  }

  /** Writes the configuration for the next start. */
  configure(overrides: NodeOptions["settings"]): void {
    const { id, hosts, folder } = this.options;
    const settings = new Map([
      ...nodeSettings({ index: id - 1, count: hosts.length, ports: [], controllerPorts: [], data: folder }),
      ["controller.quorum.voters", hosts.map((host, i) => `${i + 1}@${host}:${CONTROLLER_PORT}`).join(",")],
      ["listeners", `PLAINTEXT://${this.host}:${PORT},CONTROLLER://${this.host}:${CONTROLLER_PORT}`],
      ["advertised.listeners", `PLAINTEXT://${this.host}:${PORT}`],
      ["log.dirs", this.dataDirectory],
      ["kontiki.http.listener", `${this.host}:${HTTP_PORT}`],
      ...Object.entries(overrides),
    ] as const);
    writeFileSync(this.#config, [...settings].map(([name, value]) => `${name}=${value}\n`).join(""));
  }

  get dataDirectory(): string {
    return join(this.disk.path, "data");
  }

  /** Null while the node is not running. */
  get pid(): number | null {
    return this.#process?.pid ?? null;
  }

  get isReady(): boolean {
    return this.#isReady;
  }

  /** The log lines written since `lineCount` was `from`. */
  lines(from: number): readonly string[] {
    return this.#lines.slice(Math.max(0, this.#lines.length - (this.lineCount - from)));
  }

  /** The first log line since `from` that matches the pattern. */
  line(from: number, pattern: RegExp): string | null {
    return this.lines(from).find((line) => pattern.test(line)) ?? null;
  }

  launch(): void {
    if (this.#process !== null) throw new Error(`node ${this.id} runs already`);
    const { before, runtimeFlags } = this.options;
    const [first = "", ...more] = [
      ...before,
      process.execPath,
      ...runtimeFlags,
      MAIN,
      "node",
      "--config",
      this.#config,
    ];
    const child = spawn(first, more, {
      env: { ...process.env, ...this.options.environment },
      stdio: ["ignore", "pipe", "pipe", "ipc"],
    }); // The node detects the end of the run when the IPC channel closes.
    this.#wanted = true;
    this.#process = child;
    this.#isReady = false;
    this.starts++;
    for (const stream of [child.stdout, child.stderr]) {
      let rest = "";
      stream?.on("data", (chunk: Buffer) => {
        const lines = (rest + chunk.toString("utf8")).split("\n");
        rest = lines.pop() ?? "";
        for (const line of lines) this.#said(line);
      });
    }
    child.on("exit", (code, signal) => {
      this.#process = null;
      this.#isReady = false;
      this.#said(`--- ended: ${signal ?? code}`);
      if (!this.#wanted) return;
      this.options.onFall(this, String(signal ?? `exit code ${code}`));
      setTimeout(() => {
        if (this.#wanted && this.#process === null) this.launch();
      }, AGAIN_MS);
    });
  }

  /** Starts the node if necessary, and waits until it serves. @throws on timeout */
  async serve(): Promise<void> {
    if (this.#process === null) this.launch();
    if ((await within(READY_MS, () => (this.#isReady ? true : null))) === null)
      throw new Error(`node ${this.id} is not ready within ${READY_MS / 1000} s`);
  }

  async kill(): Promise<void> {
    this.#wanted = false;
    this.signal("SIGKILL");
    if ((await this.#gone(STOP_MS)) === null) throw new Error(`node ${this.id} outlives kill -9`);
  }

  /** Stops the node as a supervisor would. @returns false if it eventually had to be killed */
  async stop(): Promise<boolean> {
    this.#wanted = false;
    this.signal("SIGTERM");
    if ((await this.#gone(STOP_MS)) !== null) return true;
    await this.kill();
    return false;
  }

  signal(name: NodeJS.Signals): void {
    this.#process?.kill(name);
  }

  /** The full response of the node's HTTP server, including headers, or null on timeout. */
  async http(path: string, timeoutMs = 1_000): Promise<Response | null> {
    try {
      return await fetch(`http://${this.host}:${HTTP_PORT}${path}`, { signal: AbortSignal.timeout(timeoutMs) });
    } catch {
      return null;
    }
  }

  async close(): Promise<void> {
    if (this.#process !== null) await this.kill();
    await new Promise<void>((resolve) => void this.#log.end(resolve));
    await sleep(0);
  }

  #gone(limitMs: number): Promise<true | null> {
    return within(limitMs, () => (this.#process === null ? true : null), 10);
  }

  #said(line: string): void {
    if (line === "") return;
    this.#log.write(`${line}\n`);
    this.lineCount++;
    this.#lines.push(line);
    if (this.#lines.length > LINES_KEPT) this.#lines.shift();
    if (line.includes('"event":"node-ready"')) this.#isReady = true;
    if (line.includes('"level":"error"')) {
      const message = /"msg":"([^"]*)"/.exec(line)?.[1] ?? line;
      this.errors.set(message, (this.errors.get(message) ?? 0) + 1);
    }
  }
}
