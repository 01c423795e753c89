/**
 * Client metrics (KIP-714). A client gets its subscription from one broker and pushes metrics to it periodically. The
 * broker exposes the latest values on /metrics.
 *
 *   subscriptions.ts ──▶ GetTelemetrySubscriptions
 *   PushTelemetry ──▶ otlp.ts ──▶ pushed-series.ts ──▶ /metrics
 *
 * Nothing is persisted or shared between brokers, because a subscription id is a checksum that any broker can verify.
 * There is no timer: inactive clients expire on the next request or scrape.
 */
import { crc32c } from "../../../platform/base/crc32c.js";
import type { Uuid } from "../../../platform/base/branded-id-types.js";
import type { Coordination } from "../../../controller/coordination/broker-facing-interface.js";
import type { ErrorName } from "../../../protocol/wire/errors.js";
import type { PushTelemetryRequest } from "../../../protocol/wire/messages/72-push-telemetry.js";
import { CodecError, codecName, decompress } from "../../../protocol/records/compression-codecs.js";
import type { World } from "../../../platform/world/world.js";
import type { SettingsReader } from "../../../controller/metadata/broker-settings.js";
import { decodeMetrics, type Pushed, type PushedMetric } from "./otlp.js";
import { limitsFor, PushedSeries } from "./pushed-series.js";
import {
  isRequested,
  readSubscriptions,
  requestedOf,
  type ClientIdentity,
  type Requested,
  type Subscription,
} from "./subscriptions.js";

/** zstd, lz4, gzip and snappy. Clients use the first codec that they support. */
export const ACCEPTED_CODECS: readonly number[] = [4, 3, 1, 2];

/** Above this number, the least recently active client is evicted. */
export const INSTANCES_MAX = 16_384;
/**
 * A client expires after three intervals of inactivity, but no sooner than this, so that its last values are scraped.
 */
const RETENTION_MIN_MS = 60_000;
const SWEEP_INTERVAL_MS = 1_000;
const WARNING_INTERVAL_MS = 600_000;

export interface Subscribed extends Requested {
  readonly subscriptionId: number;
}

interface Instance extends Subscribed {
  /** The subscriptions that the client was matched against. */
  subscriptions: readonly Subscription[];
  /** The last request that was not throttled, or null if the next request is allowed immediately. */
  last: { readonly kind: "get" | "push"; readonly atMs: number } | null;
  hasTerminated: boolean;
  expiresMs: number;
}

export class ClientTelemetry {
  /** Least recently active first. */
  readonly #instances = new Map<Uuid, Instance>();
  readonly #series: PushedSeries;
  #subscriptions: readonly Subscription[] | null = null;
  #sweptMs = -Infinity;
  #warnedMs = -Infinity;
  #dropped = 0;
  #rejected = 0;

  constructor(
    readonly world: Pick<World, "clock" | "logger" | "meter">,
    readonly coordination: Pick<Coordination, "image" | "onImage">,
    readonly settings: SettingsReader<"number">,
    heapBytes = Infinity,
  ) {
    const { meter } = world;
    this.#series = new PushedSeries(meter, limitsFor(heapBytes));
    coordination.onImage((_, previous, { configs }) => {
      if (previous === null || [...configs].some((name) => name.startsWith("client-metrics/")))
        this.#subscriptions = null;
    });
    meter.observe(
      "kontiki_telemetry_clients",
      "Number of clients that have requested telemetry subscriptions from this broker.",
      () => {
        this.#sweep(); // a scrape reads this before the pushed series, which were added later
        return this.#instances.size;
      },
    );
    meter.observe("kontiki_telemetry_series", "Number of time series pushed by clients.", () => this.#series.count);
    meter.observe(
      "kontiki_telemetry_dropped_series_total",
      "Client telemetry series dropped because a limit was exceeded.",
      () => this.#dropped,
    );
    meter.observe(
      "kontiki_telemetry_refused_pushes_total",
      "Client telemetry pushes rejected with an error.",
      () => this.#rejected,
    );
  }

  get maxBytes(): number {
    return this.settings.number("telemetry.max.bytes");
  }

  /** Returns null if the client is throttled. */
  subscribe(id: Uuid, client: ClientIdentity): Subscribed | null {
    const instance = this.#instance(id, client);
    if (this.#isEarly(instance)) return null;
    instance.last = { kind: "get", atMs: this.world.clock.nowMs() };
    return instance;
  }

  push(request: PushTelemetryRequest, client: ClientIdentity): ErrorName {
    const instance = this.#instance(request.clientInstanceId, client);
    const error = this.#admit(instance, request) ?? this.#take(instance, request, client);
    if (error !== "NONE") this.#rejected++;
    // After these errors the client requests its subscription again, which must not be throttled.
    if (error === "UNKNOWN_SUBSCRIPTION_ID" || error === "UNSUPPORTED_COMPRESSION_TYPE") instance.last = null;
    if (request.terminating) {
      instance.hasTerminated = true;
      instance.expiresMs = this.world.clock.nowMs() + RETENTION_MIN_MS;
    }
    return error;
  }

  #admit(instance: Instance, request: PushTelemetryRequest): ErrorName | null {
    if (instance.hasTerminated) return "INVALID_REQUEST";
    if (!request.terminating && instance.last?.kind === "push" && this.#isEarly(instance))
      return "THROTTLING_QUOTA_EXCEEDED";
    instance.last = { kind: "push", atMs: this.world.clock.nowMs() };
    if (request.subscriptionId !== instance.subscriptionId) return "UNKNOWN_SUBSCRIPTION_ID";
    if (request.compressionType !== 0 && !ACCEPTED_CODECS.includes(request.compressionType))
      return "UNSUPPORTED_COMPRESSION_TYPE";
    return request.metrics.length > this.maxBytes ? "TELEMETRY_TOO_LARGE" : null;
  }

  /** Half an interval is enough: a request that was delayed makes the next one look early. */
  #isEarly({ last, intervalMs }: Instance): boolean {
    return last !== null && this.world.clock.nowMs() - last.atMs < intervalMs / 2;
  }

  #take(instance: Instance, request: PushTelemetryRequest, client: ClientIdentity): ErrorName {
    if (request.metrics.length === 0 || instance.metrics.length === 0) return "NONE";
    const pushed = unpack(request, this.maxBytes);
    if (typeof pushed === "string") return pushed;
    const { client_id, client_instance_id } = client;
    const metrics = [infoOf(client, pushed), ...pushed.metrics.filter(({ name }) => isRequested(instance, name))];
    const own = Object.entries({ client_id, client_instance_id });
    const dropped = this.#series.replace(request.clientInstanceId, own, metrics);
    this.#dropped += dropped;
    const nowMs = this.world.clock.nowMs();
    if (dropped > 0 && nowMs - this.#warnedMs >= WARNING_INTERVAL_MS) {
      this.#warnedMs = nowMs;
      this.world.logger.warn(
        { clientId: client_id.slice(0, 255), dropped },
        "client metrics dropped because a limit was exceeded: subscribe to fewer metrics or clients",
      );
    }
    return "NONE";
  }

  #instance(id: Uuid, client: ClientIdentity): Instance {
    this.#sweep();
    const subscriptions = (this.#subscriptions ??= readSubscriptions(this.coordination.image));
    let instance = this.#instances.get(id);
    if (instance?.subscriptions !== subscriptions) {
      const requested = requestedOf(subscriptions, client);
      const subscriptionId = crc32c(Buffer.from(JSON.stringify([id, requested]))) | 0;
      if (instance?.subscriptionId === subscriptionId) instance.subscriptions = subscriptions;
      else {
        instance = { ...requested, subscriptionId, subscriptions, last: null, hasTerminated: false, expiresMs: 0 };
        this.#series.remove(id);
      }
    }
    this.#instances.delete(id);
    this.#instances.set(id, instance);
    const [oldest = id] = this.#instances.keys();
    if (this.#instances.size > INSTANCES_MAX) this.#forget(oldest);
    if (!instance.hasTerminated)
      instance.expiresMs = this.world.clock.nowMs() + Math.max(RETENTION_MIN_MS, 3 * instance.intervalMs);
    return instance;
  }

  #sweep(): void {
    const nowMs = this.world.clock.nowMs();
    if (nowMs - this.#sweptMs < SWEEP_INTERVAL_MS) return;
    this.#sweptMs = nowMs;
    for (const [id, { expiresMs }] of this.#instances) if (expiresMs <= nowMs) this.#forget(id);
  }

  #forget(id: Uuid): void {
    this.#instances.delete(id);
    this.#series.remove(id);
  }
}

function unpack({ compressionType, metrics }: PushTelemetryRequest, maxBytes: number): Pushed | ErrorName {
  try {
    const pushed = decodeMetrics(decompress(codecName(compressionType), metrics, { maxBytes }));
    return typeof pushed === "string" ? errorOf(pushed) : pushed;
  } catch (error) {
    if (!(error instanceof CodecError)) throw error;
    return errorOf(error.code);
  }
}

/** After INVALID_RECORD a client never pushes again. */
function errorOf(fault: CodecError["code"]): ErrorName {
  return fault === "too-large" ? "TELEMETRY_TOO_LARGE" : "INVALID_RECORD";
}

/** An info series carries the client-wide labels, so that the other series need not repeat them. */
function infoOf({ client_software_name, client_software_version }: ClientIdentity, pushed: Pushed): PushedMetric {
  const attributes = [...pushed.attributes, ...Object.entries({ client_software_name, client_software_version })];
  return { name: "info", isCounter: false, isDelta: false, points: [{ attributes, value: 1 }] };
}
