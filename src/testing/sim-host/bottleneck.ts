/**
 * The limited bandwidth of one direction of a link. TCP connections share it fairly, one burst each in turn. Within a
 * connection, data waits for everything that was sent before it.
 */
import type { Scheduler } from "./scheduler.js";

const BURST_MS = 10;
const SEGMENT_BYTES = 1_460;

export interface Transmission {
  /** The number of bytes not yet transmitted. The sender sets it to 0 to discard the rest. */
  remainingBytes: number;
  readonly onSent: () => void;
}

export class Bottleneck {
  /** The pending transmissions of each connection, in round-robin order. The sockets' windows bound the queues. */
  readonly #queues = new Map<string, Transmission[]>();

  constructor(
    private readonly scheduler: Scheduler,
    private readonly bytesPerSecond: () => number,
  ) {}

  /** The maximum that one connection transmits in its turn, or Infinity if the bandwidth is unlimited. */
  get burstBytes(): number {
    return Math.max(SEGMENT_BYTES, Math.floor((this.bytesPerSecond() * BURST_MS) / 1000));
  }

  enqueue(connection: string, transmission: Transmission): void {
    const queue = this.#queues.get(connection);
    if (queue !== undefined) return void queue.push(transmission);
    this.#queues.set(connection, [transmission]);
    if (this.#queues.size === 1) this.#transmit();
  }

  #transmit(): void {
    const [next] = this.#queues;
    if (next === undefined) return;
    const [connection, queue] = next;
    const { burstBytes, scheduler } = this;
    let bytes = 0;
    let completed = 0;
    for (const transmission of queue) {
      if (completed > 0 && bytes + transmission.remainingBytes > burstBytes) break;
      const taken = Math.min(transmission.remainingBytes, burstBytes);
      transmission.remainingBytes -= taken;
      bytes += taken;
      if (transmission.remainingBytes > 0) break;
      completed++;
    }
    scheduler.at(scheduler.nowMs + (bytes * 1000) / this.bytesPerSecond(), null, () => {
      for (const { onSent } of queue.splice(0, completed)) onSent();
      this.#queues.delete(connection);
      if (queue.length > 0) this.#queues.set(connection, queue);
      this.#transmit();
    });
  }
}
