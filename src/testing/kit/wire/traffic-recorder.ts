/** Records requests and responses for the client history, up to a size limit. */
import type { ApiName, OwnApiName } from "../../../protocol/wire/supported-apis.js";
import type { Exchange } from "../recorded-traffic-types.js";
import { LazyRequest } from "./lazy-request.js";

export interface Limits {
  readonly bytes: number;
  readonly count: number;
  /** The number of completed exchanges between sweeps, which discard idle exchanges. */
  readonly sweepCount: number;
}

const LIMITS: Limits = { bytes: 256 << 20, count: 500_000, sweepCount: 2_048 };
const SECRET: ReadonlySet<ApiName | OwnApiName> = new Set([
  "SaslHandshake",
  "SaslAuthenticate",
  "AlterUserScramCredentials",
]);

export class TrafficRecorder {
  /** The exchanges in request order, or null once a limit has been exceeded. */
  #kept: Set<Exchange> | null = new Set();
  #bytes = 0;
  /** The exchanges completed since the last sweep. */
  #unswept: Exchange[] = [];

  constructor(private readonly limits = LIMITS) {}

  add(api: ApiName | OwnApiName, exchange: Exchange): void {
    if (this.#kept === null || SECRET.has(api)) return;
    this.#kept.add(exchange);
    this.#grow(exchange.request.length);
  }

  end(exchange: Exchange, response: Uint8Array | null, nowMs: number): void {
    exchange.response = response;
    exchange.endedMs = nowMs;
    if (response === null || this.#kept?.has(exchange) !== true) return;
    this.#unswept.push(exchange);
    this.#grow(response.length);
  }

  /** @throws RangeError if a limit has been exceeded */
  exchanges(): readonly Exchange[] {
    if (this.#kept !== null) return [...this.#kept];
    const { bytes, count } = this.limits;
    throw new RangeError(
      `the history is incomplete: clients exchanged more than ${bytes / 2 ** 20} MiB or ${count} requests with the brokers. Send less data in tests that use the history; reset() and restore() start a new history`,
    );
  }

  forget(): void {
    this.#kept = new Set();
    this.#unswept = [];
    this.#bytes = 0;
  }

  #grow(bytes: number): void {
    this.#bytes += bytes;
    if (this.#unswept.length < this.limits.sweepCount && !this.#isFull()) return;
    for (const exchange of this.#unswept.splice(0)) {
      if (!isIdle(exchange)) continue;
      this.#kept?.delete(exchange);
      this.#bytes -= exchange.request.length + (exchange.response?.length ?? 0);
    }
    if (this.#isFull()) this.#kept = null;
  }

  #isFull(): boolean {
    return this.#bytes > this.limits.bytes || (this.#kept?.size ?? 0) > this.limits.count;
  }
}

/** Whether the exchange carried no new information, such as a routine heartbeat or an empty fetch. */
function isIdle({ request: frame, response }: Exchange): boolean {
  const request = LazyRequest.read(frame);
  if (request === null || response === null) return false;
  if (request.api === "ApiVersions") return true;
  if (request.api === "Heartbeat") return request.responseAs("Heartbeat", response)?.errorCode === 0;
  const beat = request.responseAs("ConsumerGroupHeartbeat", response);
  if (beat !== null) {
    const sent = request.as("ConsumerGroupHeartbeat");
    return (
      beat.errorCode === 0 &&
      beat.assignment === null &&
      beat.memberEpoch > 0 &&
      beat.memberEpoch === sent?.memberEpoch &&
      sent.topicPartitions === null
    );
  }
  const fetched = request.responseAs("Fetch", response);
  const fetch = request.as("Fetch");
  if (fetched?.errorCode !== 0 || fetch === null) return false;
  // Keep a fetch that changes its session, because later incremental fetches depend on its offsets.
  const changesSession = fetched.sessionId !== 0 && fetch.topics.length + fetch.forgottenTopicsData.length > 0;
  const partitions = fetched.responses.flatMap((topic) => topic.partitions);
  return (
    !changesSession && partitions.every(({ errorCode, records }) => errorCode === 0 && (records?.length ?? 0) === 0)
  );
}
