/**
 * Counts the produce requests with acks=all, and lets a follower's response wait for more of them (broker/fetch/gathering.ts decides). Meanwhile the leader puts off its
 * own syncs, which would hold up the writes that are waited for. They run beside those of the followers then.
 */
import type { Clock } from "../../world/clock.js";
import type { Replica } from "../replica.js";
import type { ProduceCounts } from "../replicas.js";

export class ProduceFlow implements ProduceCounts {
  begun = 0;
  written = 0;
  waiting = 0;
  readonly #waits = new Set<{ readonly written: number; readonly end: () => void }>();
  readonly #unsynced = new Set<Replica>();

  constructor(readonly clock: Pick<Clock, "after">) {}

  /** Resolves once `written` is so much, or after `forMs`. */
  gather(written: number, forMs: number): Promise<void> {
    return new Promise((resolve) => {
      const end = () => {
        timer.cancel();
        this.#waits.delete(wait);
        for (const { log } of this.#unsynced) log.requestSync();
        this.#unsynced.clear();
        resolve();
      };
      const timer = this.clock.after(forMs, end);
      const wait = { written, end };
      this.#waits.add(wait);
    });
  }

  requestSync(replica: Replica): void {
    const isReplicated = replica.role.name === "leader" && replica.role.view.isr.length > 1;
    if (this.#waits.size > 0 && isReplicated) this.#unsynced.add(replica);
    else replica.log.requestSync();
  }

  onWritten(): void {
    this.written++;
    for (const wait of this.#waits) if (this.written >= wait.written) wait.end();
  }
}
