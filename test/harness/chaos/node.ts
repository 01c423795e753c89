/**
 * One node as a process of its own. Who deals faults stops and starts it; when it ends by itself it is started again after a moment, as any supervisor
 * would, and that it fell is told: only a fault that explains it makes that right.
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
  /** Put before the command, so that it runs in its namespace. */
  readonly before: readonly string[];
  readonly runtimeFlags: readonly string[];
  readonly environment: NodeJS.ProcessEnv;
  readonly settings: { readonly [name: string]: string };
  /** It ended though nobody had ended it. */
  readonly onFall: (node: ChaosNode, how: string) => void;
}

export class ChaosNode {
  readonly id: number;
  readonly host: string;
  readonly disk: Disk;
  /** How often it was started. */
  starts = 0;
  /** Lines of its log by now, and the last of them. */
  lineCount = 0;
  /** What it logged as errors, and how often. */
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

  /** Null while it does not run. */
  get pid(): number | null {
    return this.#process?.pid ?? null;
  }

  get isReady(): boolean {
    return this.#isReady;
  }

  /** Lines of its log since there were `from`. */
  lines(from: number): readonly string[] {
    return this.#lines.slice(Math.max(0, this.#lines.length - (this.lineCount - from)));
  }

  /** The first of these lines that a pattern fits. */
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
    }); // by the last it learns that the run has gone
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

  /** Until it serves; started if it does not run. @throws if it never does */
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

  /** As a supervisor stops it. @returns false if it had to be killed in the end */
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

  /** What its HTTP server answers, head included; null if nothing in time. */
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
