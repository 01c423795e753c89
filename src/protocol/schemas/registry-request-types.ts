/** A request to Confluent's Schema Registry REST API, sent over HTTP or the Kafka protocol. */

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

/** @param code Confluent's error code, whose first three digits are the HTTP status */
export function registryError(code: number, message: string): RegistryResponse {
  return { status: Number(String(code).slice(0, 3)), body: JSON.stringify({ error_code: code, message }) };
}
