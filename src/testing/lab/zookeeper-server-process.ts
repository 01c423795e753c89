/** One Apache or built-in ZooKeeper server as a child process, which can be killed and restarted with the same data. */
import type { World } from "../../platform/world/world.js";
import { askServer } from "./four-letter-words.js";

const START_MS = 60_000;
const POLL_MS = 50;

/** One run of the server process. */
export interface RunningServer {
  readonly pid: number;
  readonly ended: Promise<void>;
  /** The last lines of the process's output, for error messages. */
  readonly lastWords: string;
  signal(name: "SIGSTOP" | "SIGCONT" | "SIGKILL"): unknown;
}

export class ZooKeeperServerProcess {
  readonly host = "127.0.0.1";
  #running: RunningServer | null = null;

  constructor(
    readonly world: World,
    readonly name: string,
    readonly port: number,
    readonly launch: () => RunningServer | Promise<RunningServer>,
  ) {}

  /** Null while the server is not running. */
  get pid(): number | null {
    return this.#running?.pid ?? null;
  }

  /**
   * Starts the server and polls `srvr` until it serves clients. `ruok` would succeed too early.
   * @throws Error with the last output lines, if the server exits or is not ready within a minute
   */
  async start(): Promise<void> {
    const { clock } = this.world;
    const running = await this.launch();
    this.#running = running;
    const ended = running.ended.then(() => {
      if (this.#running === running) this.#running = null;
    });
    this.world.own(ended, this.name);
    const endMs = clock.nowMs() + START_MS;
    while (!(await this.ask("srvr")).includes("Mode:")) {
      const isRunning = this.#running === running;
      if (!isRunning || clock.nowMs() >= endMs)
        throw new Error(`${this.name} ${isRunning ? "does not serve clients" : "has exited"}: ${running.lastWords}`);
      await clock.sleep(POLL_MS);
    }
  }

  signal(name: "SIGSTOP" | "SIGCONT"): void {
    this.#running?.signal(name);
  }

  /** Sends SIGKILL, and waits for the process to exit. */
  async kill(): Promise<void> {
    const running = this.#running;
    running?.signal("SIGKILL");
    await running?.ended;
  }

  /** Sends a four-letter command such as `srvr` or `mntr`. Returns "" if the server does not respond. */
  ask(word: string): Promise<string> {
    return askServer(this.world, this, word);
  }
}
