/**
 * Types shared by the console's views of a running cluster. Times are wall-clock milliseconds. Null means that a value
 * is unknown or that the user may not see it.
 */

export interface Live {
  readonly atMs: number;
  /** The minimum delay before the next poll. It is longer in large clusters. */
  readonly nextMs: number;
  /** Messages that describe missing or stale data in this response. */
  readonly gaps: readonly string[];
}

/** The last hour in 1-minute intervals, or the last five minutes in 10-second intervals. */
export type Span = "1h" | "5m";

/** `values[i]` covers the interval that starts at `startMs + i * stepMs`. The last interval is still in progress. */
export interface Series {
  readonly startMs: number;
  readonly stepMs: number;
  readonly values: readonly (number | null)[];
}

export interface Flows<T> {
  readonly bytesIn: T;
  readonly bytesOut: T;
  readonly recordsIn: T;
  readonly recordsOut: T;
}

/** Client traffic per second, in the topics that the user may describe. */
export interface Traffic {
  /** The average rates over the last 10 to 20 s. */
  readonly now: Flows<number>;
  readonly history: Flows<Series>;
}

export interface Paged<Row> {
  readonly rows: readonly Row[];
  /** The index of the first row. It may be lower than requested if the list has shrunk. */
  readonly offset: number;
  readonly limit: number;
  /** The number of matching rows across all pages. */
  readonly total: number;
}

export interface ListQuery<Sort extends string> {
  /** A case-insensitive substring of the name. */
  readonly search?: string;
  /** Names and partition numbers sort in ascending order, quantities and severity in descending order. */
  readonly sort?: Sort;
  readonly reverse?: boolean;
  readonly offset?: number;
  /** The page size: 50 by default, at most 500. */
  readonly limit?: number;
}
