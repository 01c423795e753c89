/** The part of results.mjs that typed benchmarks use. */
export interface Row {
  readonly scenario: string;
  readonly case: string;
  readonly system: string;
  readonly metric?: string;
  readonly value?: number;
  readonly failed?: boolean;
}

export interface Results {
  readonly conditions: Readonly<Record<string, unknown>>;
  readonly rows: readonly Row[];
}

export function titleOf(system: string): string;
