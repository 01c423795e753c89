/** What is counted in one phase of a test. */
import { Histogram } from "./histogram.js";

/** What has ended a phase. `bytes`: the limit on what is written. `end`: of the topic. */
export type Ending = "time" | "records" | "bytes" | "end" | "stopped" | "failed";

export class Tally {
  records = 0;
  /** Of batches as they travel: with headers, and compressed. */
  wireBytes = 0;
  readonly latency = new Histogram();
  /** Batches sent again, and partitions fetched again. */
  retries = 0;
  readonly errors = new Map<string, number>();
  /** Responses with a throttle time, and the sum of these. */
  throttled = 0;
  throttledMs = 0;
  /** Due at the fixed rate, and still waiting when the time was over. */
  unsent = 0;
  /** Sent, and never seen by the consumer of an end-to-end test. */
  missing = 0;
  /** The last error that a retry may solve, as a sentence. */
  trouble: string | null = null;

  noteError(name: string, sentence: string): void {
    this.errors.set(name, (this.errors.get(name) ?? 0) + 1);
    this.trouble = sentence;
  }
}
