/** The metrics of dead letters, by group. */
import { samples, type Meter } from "../../../platform/world/metrics-interface.js";

interface Counts {
  letters: number;
  notCopied: number;
  requests: number;
  failedRequests: number;
}

interface Waiting {
  readonly groupId: string;
  readonly records: number;
  readonly isBlocked: boolean;
}

const KAFKA = "kafka_server_sharegroupmetrics_deadletterqueue";
const COUNTERS: readonly (readonly [count: keyof Counts, name: string, help: string])[] = [
  ["letters", `${KAFKA}recordcount_total`, "Records written to dead-letter topics."],
  ["requests", `${KAFKA}totalproducerequests_total`, "Attempts to write a batch of dead letters."],
  ["failedRequests", `${KAFKA}failedproducerequests_total`, "Failed attempts to write a batch of dead letters."],
  [
    "notCopied",
    "kontiki_dead_letters_not_copied_total",
    "Dead letters written without the original key and value, although the group is configured to copy them.",
  ],
];

export class LetterMetrics {
  readonly #counts = new Map<string, Counts>();

  constructor(
    meter: Meter,
    readonly writer: { isEnabled(groupId: string): boolean; waiting(): readonly Waiting[] },
  ) {
    for (const [count, name, help] of COUNTERS)
      meter.observe(name, help, () => samples([...this.#counts].map(([group, counts]) => [{ group }, counts[count]])));
    meter.observe("kontiki_dead_letters_waiting", "Records waiting to be written to a dead-letter topic.", () =>
      this.#sum(({ records }) => records),
    );
    meter.observe("kontiki_dead_letters_blocked_partitions", "Partitions whose dead letters cannot be written.", () =>
      this.#sum(({ isBlocked }) => Number(isBlocked)),
    );
  }

  /** @param written null if the request has failed */
  produced(groupId: string, written: { readonly count: number; readonly notCopied: number } | null): void {
    let counts = this.#counts.get(groupId);
    if (counts === undefined) {
      for (const known of this.#counts.keys()) if (!this.writer.isEnabled(known)) this.#counts.delete(known);
      this.#counts.set(groupId, (counts = { letters: 0, notCopied: 0, requests: 0, failedRequests: 0 }));
    }
    counts.requests++;
    if (written === null) counts.failedRequests++;
    counts.letters += written?.count ?? 0;
    counts.notCopied += written?.notCopied ?? 0;
  }

  #sum(value: (one: Waiting) => number) {
    const sums = new Map<string, number>();
    for (const one of this.writer.waiting()) sums.set(one.groupId, (sums.get(one.groupId) ?? 0) + value(one));
    return samples([...sums].map(([group, sum]) => [{ group }, sum]));
  }
}
