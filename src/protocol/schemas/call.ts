/** One request of Confluent's REST API, whether HTTP or Kafka's protocol carries it. */

export interface RegistryCall {
  readonly method: string;
  /** Path and query, percent-encoded. */
  readonly target: string;
  readonly body: string;
}

export interface RegistryResponse {
  readonly status: number;
  /** JSON, except where the route returns a bare schema. */
  readonly body: string;
}

/** @param code Confluent's, whose first three digits are the status */
export function registryError(code: number, message: string): RegistryResponse {
  return { status: Number(String(code).slice(0, 3)), body: JSON.stringify({ error_code: code, message }) };
}
