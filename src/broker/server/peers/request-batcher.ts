/** Batches the items for one receiver that are added in the same tick or while the previous request is in flight. */
import type { Clock } from "../../../platform/world/clock.js";

export interface Pending<Item, Result> {
  readonly item: Item;
  readonly resolve: (result: Result) => void;
}

export class RequestBatcher<Item, Result> {
  #waiting: Pending<Item, Result>[] = [];
  #planned = false;
  #busy = false;

  /** @param send resolves each item; the next batch is sent when its promise resolves */
  constructor(
    readonly clock: Clock,
    readonly max: number,
    readonly send: (items: readonly Pending<Item, Result>[]) => Promise<void>,
  ) {}

  get waiting(): number {
    return this.#waiting.length;
  }

  add(item: Item): Promise<Result> {
    return new Promise((resolve) => {
      this.#waiting.push({ item, resolve });
      this.#plan();
    });
  }

  #plan(): void {
    if (this.#planned || this.#busy || this.#waiting.length === 0) return;
    this.#planned = true;
    this.clock.soon(() => {
      this.#planned = false;
      this.#busy = true;
      void this.send(this.#waiting.splice(0, this.max)).then(() => {
        this.#busy = false;
        this.#plan();
      });
    });
  }
}
