/** Tracks a comparison's child processes. All are killed when it ends or fails, including frozen processes. */
import { startNodeProcess, type Child } from "../../../platform/host/process/child.js";
import { machineMs, machineMsOf } from "../../../platform/host/cross-process-monotonic-clock.js";
import type { Clock } from "../../../platform/world/clock.js";
import { within } from "../../../platform/world/promise-timeout.js";
import { lastWords, readEvent, type LoggedEvent } from "./parse-node-log-events.js";

const LAST_LINES = 20;

export class Processes {
  readonly #running = new Set<LabProcess>();
  #isOver = false;

  constructor(readonly clock: Clock) {}

  /**
   * @param options.node the node id to attach to the process's log events
   * @throws Error after `end`
   */
  start(
    options: Parameters<typeof startNodeProcess>[0] & { readonly name: string; readonly node: number },
  ): LabProcess {
    if (this.#isOver) throw new Error("the comparison has ended");
    const started: LabProcess = new LabProcess(startNodeProcess(options), options, this.clock, () =>
      this.#running.delete(started),
    );
    this.#running.add(started);
    return started;
  }

  async end(): Promise<void> {
    this.#isOver = true;
    await Promise.all([...this.#running].map((one) => one.kill()));
  }
}

export class LabProcess {
  readonly pid: number;
  readonly events: LoggedEvent[] = [];
  readonly ended: Promise<void>;
  readonly #child: Child;
  readonly #last: string[] = [];
  #isRunning = true;
  #onEvent: (event: LoggedEvent) => void = () => undefined;
  #onMessage: (fact: unknown) => void = () => undefined;

  constructor(
    child: Child,
    readonly about: { readonly name: string; readonly node: number },
    readonly clock: Clock,
    onEnd: () => void,
  ) {
    this.#child = child;
    this.pid = child.pid;
    child.onLine((line) => this.#line(line));
    child.onErrorLine((line) => this.#line(line));
    child.onMessage((fact) => this.#onMessage(fact));
    this.ended = new Promise((resolve) =>
      child.onExit(() => {
        this.#isRunning = false;
        onEnd();
        resolve();
      }),
    );
  }

  get isRunning(): boolean {
    return this.#isRunning;
  }

  /** The last error that the process logged, for error messages. */
  get lastWords(): string {
    return lastWords(this.#last);
  }

  onEvent(callback: (event: LoggedEvent) => void): void {
    this.#onEvent = callback;
  }

  onMessage(callback: (fact: unknown) => void): void {
    this.#onMessage = callback;
  }

  send(fact: { readonly [name: string]: unknown }): void {
    this.#child.send(fact);
  }

  /** @returns the time before the signal was sent */
  signal(name: Parameters<Child["signal"]>[0]): number {
    const atMs = machineMs();
    this.#child.signal(name);
    return atMs;
  }

  /** @returns the time of the kill, once the process has exited */
  async kill(): Promise<number> {
    const atMs = this.signal("SIGKILL"); // works for frozen processes, too
    await this.ended;
    return atMs;
  }

  async stop(withinMs: number): Promise<void> {
    this.signal("SIGTERM");
    await within(this.clock, withinMs, this.ended, undefined);
    if (this.#isRunning) throw new Error(`${this.about.name} did not stop within ${withinMs} ms: ${this.lastWords}`);
  }

  #line(line: string): void {
    this.#last.push(line);
    if (this.#last.length > LAST_LINES) this.#last.shift();
    const event = readEvent(line, this.about.node, machineMsOf);
    if (event === null) return;
    this.events.push(event);
    this.#onEvent(event);
  }
}
