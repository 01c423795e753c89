/**
 * Writes log lines to a descriptor, in order. If the reader stalls, lines are dropped; if it has closed the pipe, all
 * further lines are dropped. Neither case accumulates memory or keeps the process from exiting. (Pino's own destination
 * waits forever in both cases.)
 */
import { constants, fstatSync, openSync, write, writeSync } from "node:fs";
import { errorCode } from "../../base/cross-realm-type-checks.js";
import { setTimeout } from "../real-timers.js";

const BACKLOG_MAX_BYTES = 4 << 20;
const RETRY_MS = 50;
/** How long an exiting process waits for a slow reader. */
const FLUSH_MAX_MS = 1_000;

export class LogPipe {
  readonly #descriptor: number;
  /** Whether writes may block, in which case they run in the thread pool. */
  readonly #waits: boolean;
  #queue: string[] = [];
  #queuedBytes = 0;
  /** Taken from the queue, but not written yet. */
  #rest = Buffer.alloc(0);
  #state: "idle" | "writing" | "later" | "reader gone" = "idle";

  constructor(descriptor: number) {
    const direct = withoutWaiting(descriptor);
    this.#descriptor = direct ?? descriptor;
    this.#waits = direct === null;
  }

  write(line: string): void {
    if (this.#state === "reader gone" || this.#queuedBytes > BACKLOG_MAX_BYTES) return;
    this.#queue.push(line);
    this.#queuedBytes += line.length;
    if (this.#state === "idle") this.#go();
  }

  /** Writes what is still queued when the process ends, as far as the reader accepts it. */
  flush(): void {
    if (this.#state === "writing") {
      pause(RETRY_MS);
      this.#rest = Buffer.alloc(0); // the in-flight write has completed by now, or never will
    }
    for (let leftMs = FLUSH_MAX_MS; leftMs > 0 && !this.#writeAll(); leftMs -= RETRY_MS) pause(RETRY_MS);
  }

  #go(): void {
    if (this.#waits) return this.#writeElsewhere();
    this.#state = "idle";
    if (!this.#writeAll()) this.#goLater();
  }

  #goLater(): void {
    this.#state = "later";
    setTimeout(() => this.#go(), RETRY_MS).unref();
  }

  /** @returns false if the pipe is full */
  #writeAll(): boolean {
    try {
      while (this.#take()) this.#rest = this.#rest.subarray(writeSync(this.#descriptor, this.#rest));
      return true;
    } catch (error) {
      return !this.#mayTryAgain(error);
    }
  }

  #writeElsewhere(): void {
    this.#state = this.#take() ? "writing" : "idle";
    if (this.#state === "idle") return;
    const bytes = this.#rest;
    write(this.#descriptor, bytes, (error, written) => {
      if (error === null && this.#rest === bytes) this.#rest = bytes.subarray(written); // otherwise flushed meanwhile
      if (error === null) this.#writeElsewhere();
      else if (this.#mayTryAgain(error)) this.#goLater();
    });
  }

  /** @returns whether there is anything to write */
  #take(): boolean {
    if (this.#rest.length === 0 && this.#queue.length > 0) {
      this.#rest = Buffer.from(this.#queue.join(""));
      this.#queue = [];
      this.#queuedBytes = 0;
    }
    return this.#rest.length > 0;
  }

  #mayTryAgain(error: unknown): boolean {
    // A full disk is treated like a slow reader.
    if (["EAGAIN", "EBUSY", "ENOSPC", "EDQUOT"].includes(errorCode(error))) return true;
    this.#state = "reader gone";
    this.#queue = [];
    this.#rest = Buffer.alloc(0);
    return false;
  }
}

/**
 * Reopens a pipe in non-blocking mode, since its other users may rely on blocking writes. Null if that is not possible,
 * and for anything but pipes.
 */
function withoutWaiting(descriptor: number): number | null {
  try {
    return fstatSync(descriptor).isFIFO()
      ? openSync(`/proc/self/fd/${descriptor}`, constants.O_WRONLY | constants.O_NONBLOCK)
      : null;
  } catch {
    return null; // not Linux, another user's pipe, or no reader
  }
}

function pause(ms: number): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
}
