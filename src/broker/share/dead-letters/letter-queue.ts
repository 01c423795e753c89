/** A FIFO queue of one share partition's records whose dead letters are not written yet. It performs no I/O. */
import type { DeadRecords, SendOutcome } from "./dead-letters.js";
import type { Progress } from "./fill-batch.js";

interface Send {
  /** The ranges that remain to be written. */
  ranges: readonly DeadRecords[];
  readonly isWanted: () => boolean;
  readonly resolve: (outcome: SendOutcome) => void;
}

export class LetterQueue {
  #sends: Send[] = [];

  get ranges(): readonly DeadRecords[] {
    return this.#sends.flatMap(({ ranges }) => ranges);
  }

  get records(): number {
    return this.ranges.reduce((sum, { firstOffset, lastOffset }) => sum + lastOffset - firstOffset + 1, 0);
  }

  get isEmpty(): boolean {
    return this.#sends.length === 0;
  }

  add(send: Send): void {
    this.#sends.push(send);
  }

  dropUnwanted(): void {
    this.#sends = this.#sends.filter(({ isWanted, resolve }) => isWanted() || void resolve("abandoned"));
  }

  /**
   * Removes the written records. The position refers to `ranges`, so nothing may have been dropped since that was read.
   */
  written({ index, offset }: Progress): void {
    let done = index;
    for (let send = this.#sends[0]; send !== undefined; send = this.#sends[0]) {
      const [next, ...rest] = send.ranges.slice(done);
      if (next !== undefined) {
        send.ranges = [{ ...next, firstOffset: Math.max(next.firstOffset, offset) }, ...rest];
        return;
      }
      done -= send.ranges.length;
      this.#sends.shift();
      send.resolve("written");
    }
  }

  end(outcome: SendOutcome): void {
    for (const { resolve } of this.#sends.splice(0)) resolve(outcome);
  }
}
