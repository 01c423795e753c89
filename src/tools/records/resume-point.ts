/** Tells the user how to resume `kontiki produce` if a check fails after some rounds were written. */
import type { Line } from "./chunk-sender.js";
import type { WrittenLines } from "./written-lines.js";

const PARTITIONS_MAX = 1_000;

export class ResumePoint {
  /** The next offset of each source partition; null if there are too many to list. */
  #next: Map<string, number> | null = new Map();

  /** @param lines have all been written */
  add(lines: readonly Line[]): void {
    lines.forEach(({ saved }, i) => {
      const following = lines[i + 1]?.saved;
      if (saved?.topic === undefined || saved.partition === undefined) return;
      if (following?.partition === saved.partition && following.topic === saved.topic) return;
      const { offset } = saved.fields;
      if (typeof offset === "number") this.#next?.set(`${saved.topic}-${saved.partition}`, offset + 1);
    });
    if ((this.#next?.size ?? 0) > PARTITIONS_MAX) this.#next = null;
  }

  advice({ noun, through }: WrittenLines): string {
    const skip = noun === "line" ? `through "tail -n +${through + 1}"` : `from ${noun} ${through + 1} on`;
    const same = `to resume without duplicates, send the same input ${skip}`;
    if (this.#next?.size === 0) return same;
    const order = `${same}. That does not work if you rerun a consumer to get the input, because it may interleave partitions differently`;
    if (this.#next === null) return order;
    const starts = Array.from(this.#next, ([name, offset]) => `${name} from offset ${offset}`);
    return `${order}: read ${starts.join(", ")}, and other partitions as before`;
  }
}
