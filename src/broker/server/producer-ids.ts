/** Allocates producer ids from blocks that the controller assigns to this broker. */
import type { Coordination } from "../../controller/coordination/broker-facing-interface.js";

export type ProducerIdOutcome =
  { readonly ok: true; readonly id: bigint } | { readonly ok: false; readonly error: "COORDINATOR_LOAD_IN_PROGRESS" };

export class ProducerIds {
  #next = 0n;
  #end = 0n;
  #refill: Promise<boolean> | null = null;

  constructor(readonly coordination: Coordination) {}

  /**
   * Waits for the controller when the block is exhausted, with one request for all concurrent callers. Every failure
   * becomes COORDINATOR_LOAD_IN_PROGRESS, which is the only error that a non-transactional producer retries.
   */
  async next(): Promise<ProducerIdOutcome> {
    while (this.#next === this.#end) {
      this.#refill ??= this.#fill();
      if (!(await this.#refill)) return { ok: false, error: "COORDINATOR_LOAD_IN_PROGRESS" };
    }
    const id = this.#next;
    this.#next += 1n;
    return { ok: true, id };
  }

  async #fill(): Promise<boolean> {
    const block = await this.coordination.allocateProducerIds();
    this.#refill = null;
    if (!block.ok) return false;
    this.#next = block.first;
    this.#end = block.first + BigInt(block.count);
    return true;
  }
}
