/**
 * The Queue implementation: any number of worker loops (worker-loop.ts), which share only their settings, and one
 * sender (sender.ts).
 */
import { errorMessage } from "../../platform/base/cross-realm-type-checks.js";
import { WorkerLoop, type LoopHost } from "./worker-loop.js";
import { newJob } from "./job-to-record.js";
import { type GivenSettings, loopSettings, NO_GROUP, queueSettings } from "./options.js";
import { QueueError } from "./queue-error.js";
import { Sender } from "./sender.js";
import type { Job, Queue, QueueOptions, SendOptions, Sent, TakeOptions } from "./types.js";

const CLOSED = "this queue is closed: open another one";

export class ShareQueue implements Queue {
  readonly #settings: GivenSettings;
  readonly #host: LoopHost;
  readonly #loops = new Set<WorkerLoop>();
  #sender: Sender | null = null;
  #isClosed = false;

  /** @throws QueueError */
  constructor(options: QueueOptions, host: LoopHost) {
    this.#settings = queueSettings(options);
    const warn = (warning: QueueError) => {
      try {
        (options.onWarning ?? host.warn)(warning);
      } catch (cause) {
        host.warn(new QueueError("misuse", `onWarning threw an error: ${errorMessage(cause)}`, { cause }));
      }
    };
    this.#host = { makeWorld: host.makeWorld, warn };
  }

  async send(topic: string, value: unknown, options: SendOptions = {}): Promise<Sent> {
    if (this.#isClosed) throw new QueueError("misuse", CLOSED);
    const job = newJob(topic, value, options);
    return (this.#sender ??= new Sender(this.#host, this.#settings)).send(topic, job);
  }

  take(topics: string | readonly string[], options: TakeOptions = {}): AsyncIterableIterator<Job> {
    return this.#loop(topics, options);
  }

  async work(
    topics: string | readonly string[],
    handle: (job: Job) => unknown,
    options: TakeOptions = {},
  ): Promise<void> {
    if (typeof handle !== "function")
      throw new QueueError("bad-option", "work() requires a handler function as its second argument");
    const loop = this.#loop(topics, options);
    const { concurrency = 1 } = options;
    // A handler occupies a concurrency slot until it returns, even if its job was already lost or acknowledged.
    const running = new Set<Promise<void>>();
    let onSlotFree: () => void = () => undefined;
    void loop.closed.then(() => onSlotFree());
    for await (const job of loop) {
      const handling = this.#handle(job, handle).then(() => {
        running.delete(handling);
        onSlotFree();
      });
      running.add(handling);
      if (running.size >= concurrency) await new Promise<void>((resolve) => (onSlotFree = resolve));
    }
    if (!this.#isClosed) await Promise.all(running);
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    const loops = [...this.#loops].map((loop) => loop.close("the queue was closed"));
    await Promise.all([...loops, this.#sender?.close()]);
  }

  #loop(topics: string | readonly string[], options: TakeOptions): WorkerLoop {
    if (this.#isClosed) throw new QueueError("misuse", CLOSED);
    const { group } = this.#settings;
    if (group === null) throw new QueueError("bad-option", NO_GROUP);
    const settings = { ...this.#settings, group, ...loopSettings(topics, options) };
    const loop = new WorkerLoop(this.#host, settings, options.signal);
    this.#loops.add(loop);
    void loop.closed.then(() => this.#loops.delete(loop));
    return loop;
  }

  async #handle(job: Job, handle: (job: Job) => unknown): Promise<void> {
    try {
      await handle(job);
      void job.done();
    } catch (cause) {
      job.retryLater();
      if (job.signal.aborted) return;
      const what = `offset ${job.offset} of ${job.topic}-${job.partition} failed on delivery attempt ${job.deliveryCount}`;
      this.#host.warn(new QueueError("job-failed", `${what}: ${errorMessage(cause)}`, { cause }));
    }
  }
}
