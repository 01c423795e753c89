/** Runs an ObjectStore on a worker thread, so that hashing, TLS and HTTP do not delay the broker's requests. */
import { types } from "node:util";
import { errorCode, errorMessage } from "../../base/cross-realm-type-checks.js";
import { type ObjectPage, type ObjectStore, ObjectStoreError } from "../../world/object-store.js";
import { pathBeside } from "../process/args-env-stdio.js";
import { realNowMs } from "../real-timers.js";
import { type RoleThread, startThread } from "../threads/thread.js";
import type { Range } from "./keys-and-errors.js";

/** Object contents are outside the heap. */
const HEAP_MAX_MB = 64;
/** The minimum time between two starts of the thread. */
const RESTART_MS = 1_000;
const CODES = ["missing", "corrupt", "denied", "unavailable", "no-bucket"] as const;

export class ThreadObjectStore implements ObjectStore {
  #thread: RoleThread | null = null;
  #startedMs = -Infinity;
  #exitCause: unknown = undefined;

  constructor(private readonly url: string) {}

  put(key: string, bytes: Uint8Array): Promise<void> {
    if (types.isSharedArrayBuffer(bytes.buffer)) return this.#ask("put", [key, bytes]);
    // Small buffers come from a pool, which must not be transferred. In Node 26, it is slightly above `poolSize`.
    const own = bytes.buffer.byteLength >= 2 * Buffer.poolSize ? bytes : new Uint8Array(bytes);
    return this.#ask("put", [key, own], [own.buffer as ArrayBuffer]);
  }

  get(key: string, range?: Range): Promise<Uint8Array> {
    return this.#ask("get", [key, range]);
  }

  list(prefix: string, after?: string): Promise<ObjectPage> {
    return this.#ask("list", [prefix, after]);
  }

  remove(key: string): Promise<void> {
    return this.#ask("remove", [key]);
  }

  close(): void {
    void this.#thread?.terminate();
  }

  async #ask<T>(method: keyof ObjectStore, given: readonly unknown[], transfer?: readonly ArrayBuffer[]): Promise<T> {
    try {
      return (await (this.#thread ??= this.#start()).ask(method, given, transfer)) as T;
    } catch (error) {
      const code = CODES.find((one) => one === errorCode(error));
      if (code !== undefined) throw new ObjectStoreError(code, errorMessage(error));
      const reason = errorMessage(this.#exitCause ?? error);
      throw new ObjectStoreError("unavailable", `the object store's thread failed: ${reason}`);
    }
  }

  #start(): RoleThread {
    if (realNowMs() - this.#startedMs < RESTART_MS) throw new Error("waiting to restart it");
    this.#startedMs = realNowMs();
    this.#exitCause = undefined;
    const module = pathBeside(__dirname, "thread-main.js");
    const thread = startThread({ module, name: "object-store", data: this.url, heapMaxMb: HEAP_MAX_MB });
    thread.onExit((cause) => {
      this.#thread = null;
      this.#exitCause = cause;
    });
    return thread;
  }
}
