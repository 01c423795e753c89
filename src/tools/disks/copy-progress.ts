/** The progress of replicas that are copied to a disk. */
import type { Clock } from "../../platform/world/clock.js";
import type { ProgressLine } from "../common/prompts-and-progress.js";
import { durationText } from "../../platform/format/durations.js";
import { sizeText } from "../../platform/format/sizes.js";

export class CopyProgress {
  /** The progress when the previous line was shown. */
  #before: { readonly copiedBytes: number; readonly atMs: number };
  readonly #warned = new Set<string>();

  constructor(
    readonly clock: Clock,
    readonly line: Pick<ProgressLine, "everyMs" | "note" | "warn">,
  ) {
    this.#before = { copiedBytes: 0, atMs: clock.nowMs() };
  }

  get isDue(): boolean {
    return this.clock.nowMs() - this.#before.atMs >= this.line.everyMs;
  }

  /** @param done such as "2 of 6 replicas moved" */
  show(done: string, { copiedBytes, bytes }: { readonly copiedBytes: number; readonly bytes: number }): void {
    const atMs = this.clock.nowMs();
    const rate = Math.max(
      0,
      ((copiedBytes - this.#before.copiedBytes) / Math.max(1, atMs - this.#before.atMs)) * 1_000,
    );
    this.#before = { copiedBytes, atMs };
    const left = rate > 0 ? `, about ${durationText(((bytes - copiedBytes) / rate) * 1_000)} left` : "";
    this.line.note(`${done}, ${sizeText(copiedBytes)} of ${sizeText(bytes)}, ${sizeText(rate)}/s${left}`);
  }

  /** Prints each distinct warning only once. */
  blocked(why: string): void {
    if (!this.#warned.has(why)) this.line.warn(why);
    this.#warned.add(why);
  }
}
