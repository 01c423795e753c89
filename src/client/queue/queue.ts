/** A share group as a program uses it: any number of loops (loop.ts), which share nothing but their settings. */
import { errorMessage } from "../../platform/base/realm.js";
import { Loop, type LoopHost } from "./loop.js";
import { loopSettings, type QueueSettings, queueSettings } from "./options.js";
import { QueueError } from "./queue-error.js";
import type { Job, Queue, QueueOptions, TakeOptions } from "./types.js";

export class ShareQueue implements Queue {
  readonly #settings: QueueSettings;
  readonly #host: LoopHost;
  readonly #loops = new Set<Loop>();
  #isClosed = false;

  /** @throws QueueError */
  constructor(options: QueueOptions, host: LoopHost) {
    this.#settings = queueSettings(options);
    const warn = (warning: QueueError) => {
      try {
        (options.onWarning ?? host.warn)(warning);
      } catch (cause) {
        host.warn(new QueueError("misuse", `onWarning has thrown: ${errorMessage(cause)}`, { cause }));
      }
    };
    this.#host = { makeWorld: host.makeWorld, warn };
  }

  take(topics: string | readonly string[], options: TakeOptions = {}): AsyncIterableIterator<Job> {
    return this.#loop(topics, options);
  }

  async work(
    topics: string | readonly string[],
    handle: (job: Job) => unknown,
    options: TakeOptions = {},
  ): Promise<void> {
    if (typeof handle !== "function") throw new QueueError("bad-option", "work() takes a function after the topic");
    const loop = this.#loop(topics, options);
    const { concurrency = 1 } = options;
    // A handler keeps its place until it returns, also where its job was lost or answered before.
    const running = new Set<Promise<void>>();
    let onRoom: () => void = () => undefined;
    void loop.closed.then(() => onRoom());
    for await (const job of loop) {
      const handling = this.#handle(job, handle).then(() => {
        running.delete(handling);
        onRoom();
      });
      running.add(handling);
      if (running.size >= concurrency) await new Promise<void>((resolve) => (onRoom = resolve));
    }
    if (!this.#isClosed) await Promise.all(running);
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await Promise.all([...this.#loops].map((loop) => loop.close("the queue was closed")));
  }

  #loop(topics: string | readonly string[], options: TakeOptions): Loop {
    if (this.#isClosed) throw new QueueError("misuse", "this queue is closed: open another one");
    const settings = { ...this.#settings, ...loopSettings(topics, options) };
    const loop = new Loop(this.#host, settings, options.signal);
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
      const what = `offset ${job.offset} of ${job.topic}-${job.partition} has failed in delivery ${job.deliveryCount}`;
      this.#host.warn(new QueueError("job-failed", `${what}: ${errorMessage(cause)}`, { cause }));
    }
  }
}
