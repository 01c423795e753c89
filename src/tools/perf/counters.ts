/** The counters for one phase of a test. */
import { Histogram } from "./histogram.js";

/** Why a phase ended. "bytes": it reached the write limit. "end": it reached the end of the topic. */
export type Ending = "time" | "records" | "bytes" | "end" | "stopped" | "failed";

export class Counters {
  records = 0;
  /** The size of the batches on the wire, including headers and after compression. */
  wireBytes = 0;
  readonly latency = new Histogram();
  /** The number of retried batches and retried partition fetches. */
  retries = 0;
  readonly errors = new Map<string, number>();
  /** The number of throttled responses. `throttledMs` is their total throttle time. */
  throttled = 0;
  throttledMs = 0;
  /** Records that were due at the fixed rate, but were not sent before the phase ended. */
  unsent = 0;
  /** Records that were sent in an end-to-end test, but never reached the consumer. */
  missing = 0;
  /** The message of the latest retriable error. */
  trouble: string | null = null;

  noteError(name: string, sentence: string): void {
    this.errors.set(name, (this.errors.get(name) ?? 0) + 1);
    this.trouble = sentence;
  }
}
