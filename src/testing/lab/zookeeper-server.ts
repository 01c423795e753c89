/** One ZooKeeper server as a child process, Apache's or ours, which can be killed and started again on the same files. */
import type { World } from "../../platform/world/world.js";
import { askServer } from "./four-letter-words.js";

const START_MS = 60_000;
const LOOK_MS = 50;

/** From one start to the next end. */
export interface RunningServer {
  readonly pid: number;
  readonly ended: Promise<void>;
  /** The end of its output, for error messages. */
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

  /** Null while it does not run. */
  get pid(): number | null {
    return this.#running?.pid ?? null;
  }

  /** Resolves when it serves clients: `ruok` is answered earlier. @throws Error with the end of its output, when it exits or does not serve within a minute */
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
      await clock.sleep(LOOK_MS);
    }
  }

  signal(name: "SIGSTOP" | "SIGCONT"): void {
    this.#running?.signal(name);
  }

  /** With SIGKILL. */
  async kill(): Promise<void> {
    const running = this.#running;
    running?.signal("SIGKILL");
    await running?.ended;
  }

  /** Four letters: `srvr`, `mntr`. Empty where the server does not answer. */
  ask(word: string): Promise<string> {
    return askServer(this.world, this, word);
  }
}
