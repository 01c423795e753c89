/**
 * Manages the console's worker thread. The thread starts on the first request and stops when idle. If it fails or
 * hangs, the next request starts a new thread.
 */
import { isError } from "../../platform/base/cross-realm-type-checks.js";
import { deadline, pathBeside } from "../../platform/host/process/args-env-stdio.js";
import { processLimit } from "../../platform/host/process/memory-limits.js";
import { type RoleThread, startThread } from "../../platform/host/threads/thread.js";
import {
  type Api,
  type ApiCall,
  type ApiResponse,
  type ApiSettings,
  failure,
  type LogLine,
} from "./worker-message-types.js";

export interface ThreadOptions {
  readonly module: string;
  readonly heapMaxMb: number;
  /** The ping interval while calls are pending. The thread is terminated if it has not responded by the next ping. */
  readonly hangMs: number;
  /** The thread is stopped this long after the last call, unless it has login sessions. */
  readonly idleMs: number;
}

const THREAD: ThreadOptions = {
  module: pathBeside(__dirname, "../../console/server/thread.js"),
  heapMaxMb: Math.min(512, Math.ceil(processLimit().bytes / 2 ** 20 / 4)),
  hangMs: 15_000,
  idleMs: 5 * 60_000,
};

/** Higher than the thread's own limit. It takes effect only if the thread is too busy to reject calls itself. */
const PENDING_MAX = 128;

/** The argument of the thread's `call` message. The argument of `cancel` is just the id. */
export interface NumberedCall {
  readonly id: number;
  readonly call: ApiCall;
}

export class ApiThread implements Api {
  readonly #options: ThreadOptions;
  #thread: RoleThread | null = null;
  #calls = 0;
  #pending = 0;
  #cancelWatch: () => void = () => undefined;

  constructor(
    readonly settings: ApiSettings,
    readonly log: (line: LogLine) => void,
    options: Partial<ThreadOptions> = {},
  ) {
    this.#options = { ...THREAD, ...options };
  }

  get isRunning(): boolean {
    return this.#thread !== null;
  }

  prepare(): void {
    try {
      this.#thread ??= this.#start();
    } catch {
      // The thread could not start. The first call tries again, and reports the failure.
    }
  }

  async call(call: ApiCall, gone: AbortSignal): Promise<ApiResponse> {
    if (this.#pending >= PENDING_MAX) return failure(503, "the console is too busy: try again in a moment");
    const id = ++this.#calls;
    try {
      if (++this.#pending === 1 && this.#thread !== null) this.#watch(this.#thread);
      const thread = (this.#thread ??= this.#start());
      gone.addEventListener("abort", () => void thread.ask("cancel", id).catch(() => undefined));
      // console/server/thread.ts responds with this type.
      return (await thread.ask("call", { id, call } satisfies NumberedCall)) as ApiResponse;
    } catch {
      const doubt = call.method === "POST" ? "; check whether the change was made" : "";
      return failure(503, `the console has failed and is restarting; see the node's log for the cause${doubt}`);
    } finally {
      if (--this.#pending === 0 && this.#thread !== null) this.#watch(this.#thread);
    }
  }

  async close(): Promise<void> {
    if (this.#thread !== null) await this.#end(this.#thread, null);
  }

  #start(): RoleThread {
    const { module, heapMaxMb } = this.#options;
    const thread = startThread({ module, heapMaxMb, name: "console", data: this.settings });
    thread.rpcPort.close();
    thread.onMessage((line) => this.log(line as LogLine)); // the thread sends only log lines
    // `started` rejects when the thread exits, because the thread never reports "ready".
    thread.started.catch((cause: unknown) => this.#end(thread, isError(cause) ? (cause.stack ?? "") : String(cause)));
    this.#watch(thread);
    return thread;
  }

  /** @param isSilent returns whether the last ping is still awaiting its response */
  #watch(thread: RoleThread, isSilent = () => false): void {
    const { hangMs, idleMs } = this.#options;
    this.#cancelWatch();
    this.#cancelWatch = deadline(this.#pending > 0 || isSilent() ? hangMs : idleMs, () => {
      if (isSilent()) return void this.#end(thread, `no response for ${hangMs} ms`);
      const [calls, wasIdle] = [this.#calls, this.#pending === 0];
      let hasResponded = false;
      this.#watch(thread, () => !hasResponded);
      thread.ask("has-sessions").then(
        (hasSessions) => {
          hasResponded = true;
          if (thread !== this.#thread) return;
          if (hasSessions === false && wasIdle && calls === this.#calls) void this.#end(thread, null);
          else this.#watch(thread);
        },
        () => undefined, // the thread has exited
      );
    });
  }

  /** @param reason the cause of a failure, or null for a clean shutdown */
  async #end(thread: RoleThread, reason: string | null): Promise<void> {
    if (thread !== this.#thread) return;
    this.#thread = null;
    this.#cancelWatch();
    if (reason !== null)
      this.log({ level: "error", message: "console failed: restarting on the next request", fields: { reason } });
    await thread.terminate();
  }
}
