/** The console's thread, as the listener sees it. It starts at the first request, and ends when it is not used. If it fails or hangs, the next request starts another. */
import { isError } from "../../platform/base/realm.js";
import { deadline, pathBeside } from "../../platform/host/process/process.js";
import { processLimit } from "../../platform/host/process/memory-limits.js";
import { type RoleThread, startThread } from "../../platform/host/threads/thread.js";
import { type Api, type ApiCall, type ApiResponse, type ApiSettings, failure, type LogLine } from "./api-call.js";

export interface ThreadOptions {
  readonly module: string;
  readonly heapMaxMb: number;
  /** While calls are pending it is pinged so often, and ended if a ping has no answer by the next. */
  readonly hangMs: number;
  /** So long after the last call it is ended, unless it has sessions. */
  readonly idleMs: number;
}

const THREAD: ThreadOptions = {
  module: pathBeside(__dirname, "../../console/server/thread.js"),
  heapMaxMb: Math.min(512, Math.ceil(processLimit().bytes / 2 ** 20 / 4)),
  hangMs: 15_000,
  idleMs: 5 * 60_000,
};

/** More than the thread works on: this limit is for a thread that is too busy to refuse them. */
const PENDING_MAX = 128;

/** The argument of `call`; that of `cancel` is the id. */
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
      return (await thread.ask("call", { id, call } satisfies NumberedCall)) as ApiResponse; // what console/server/thread.ts answers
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
    thread.onMessage((line) => this.log(line as LogLine)); // all that it sends
    thread.started.catch((cause: unknown) => this.#end(thread, isError(cause) ? (cause.stack ?? "") : String(cause))); // at its end, since it never reports "ready"
    this.#watch(thread);
    return thread;
  }

  /** @param isSilent the last ping has no answer yet */
  #watch(thread: RoleThread, isSilent = () => false): void {
    const { hangMs, idleMs } = this.#options;
    this.#cancelWatch();
    this.#cancelWatch = deadline(this.#pending > 0 || isSilent() ? hangMs : idleMs, () => {
      if (isSilent()) return void this.#end(thread, `no response for ${hangMs} ms`);
      const [calls, wasIdle] = [this.#calls, this.#pending === 0];
      let hasAnswered = false;
      this.#watch(thread, () => !hasAnswered);
      thread.ask("has-sessions").then(
        (hasSessions) => {
          hasAnswered = true;
          if (thread !== this.#thread) return;
          if (hasSessions === false && wasIdle && calls === this.#calls) void this.#end(thread, null);
          else this.#watch(thread);
        },
        () => undefined, // it has ended
      );
    });
  }

  /** @param reason of a failure; null for a clean end */
  async #end(thread: RoleThread, reason: string | null): Promise<void> {
    if (thread !== this.#thread) return;
    this.#thread = null;
    this.#cancelWatch();
    if (reason !== null)
      this.log({ level: "error", message: "console failed: restarting on the next request", fields: { reason } });
    await thread.terminate();
  }
}
