/** What `mntr` reports. */

export class Counters {
  packetsReceived = 0;
  packetsSent = 0;
  bytesReceived = 0;
  bytesSent = 0;
  /** Entries that this server has written to the log as leader, and the requests in them. */
  batches = 0;
  batched = 0;
  readonly fsyncs = new Durations();
  /** From the arrival of a change to its response. */
  readonly latency = new Durations();
}

export class Durations {
  count = 0;
  totalMs = 0;
  minMs = 0;
  maxMs = 0;

  add(ms: number): void {
    this.minMs = this.count === 0 ? ms : Math.min(this.minMs, ms);
    this.maxMs = Math.max(this.maxMs, ms);
    this.totalMs += ms;
    this.count++;
  }

  get averageMs(): number {
    return this.count === 0 ? 0 : this.totalMs / this.count;
  }
}
