/** What the views of a running cluster share. Times are wall times in ms; null is unknown, or not allowed for this user. */

export interface Live {
  readonly atMs: number;
  /** Ask again so much later, not sooner: more in a large cluster. */
  readonly nextMs: number;
  /** What is missing or old in this answer, in sentences. */
  readonly gaps: readonly string[];
}

/** The last hour by minutes, or the last five minutes by 10 s. */
export type Span = "1h" | "5m";

/** `values[i]` is for the step that begins at `startMs + i * stepMs`. The last step is the one that runs now. */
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

/** Of clients, per second, in the topics that this user may describe. */
export interface Traffic {
  /** Over the last 10 to 20 s. */
  readonly now: Flows<number>;
  readonly history: Flows<Series>;
}

export interface Paged<Row> {
  readonly rows: readonly Row[];
  /** Of the first row. Less than was asked for, if the list has become shorter. */
  readonly offset: number;
  readonly limit: number;
  /** Rows that match, on all pages. */
  readonly total: number;
}

export interface ListQuery<Sort extends string> {
  /** Part of the name, in any case. */
  readonly search?: string;
  /** Names and numbers of partitions ascend; amounts and trouble descend. */
  readonly sort?: Sort;
  readonly reverse?: boolean;
  readonly offset?: number;
  /** 50 unless given, 500 at most. */
  readonly limit?: number;
}
