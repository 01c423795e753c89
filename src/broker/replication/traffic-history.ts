/** The last hour of clients' traffic in the partitions led here: of one topic, or of all. */
import { History } from "../../platform/base/history.js";

/** `markers`: offsets that transactions' markers have taken. */
export const TRAFFIC_COLUMNS = { bytesIn: 0, bytesOut: 1, recordsIn: 2, recordsOut: 3, markers: 4 } as const;
export const TRAFFIC_WIDTH = Object.keys(TRAFFIC_COLUMNS).length;

export class TrafficHistory {
  /** Null until there is traffic. */
  amounts: History | null = null;

  /** @param total counts everything too */
  constructor(readonly total: TrafficHistory | null = null) {}

  countIn(wallMs: number, records: number, bytes: number): void {
    this.#add(wallMs, TRAFFIC_COLUMNS.recordsIn, records);
    this.#add(wallMs, TRAFFIC_COLUMNS.bytesIn, bytes);
  }

  countOut(wallMs: number, records: number, bytes: number): void {
    this.#add(wallMs, TRAFFIC_COLUMNS.recordsOut, records);
    this.#add(wallMs, TRAFFIC_COLUMNS.bytesOut, bytes);
  }

  countMarker(wallMs: number): void {
    this.#add(wallMs, TRAFFIC_COLUMNS.markers, 1);
  }

  #add(wallMs: number, column: number, amount: number): void {
    (this.amounts ??= new History(TRAFFIC_WIDTH)).add(wallMs, column, amount);
    if (this.total !== null) this.total.#add(wallMs, column, amount);
  }
}
