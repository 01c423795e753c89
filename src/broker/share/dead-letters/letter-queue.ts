/** The dead records of one share partition that wait for their letters, in the order in which they were handed in. Pure. */
import type { DeadRecords, SendOutcome } from "./dead-letters.js";
import type { Progress } from "./fill-batch.js";

interface Send {
  /** What is left. */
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

  /** @param progress within what `ranges` returned; nothing may have been dropped since */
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
