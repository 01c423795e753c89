/** Records the slowest requests during a trace, and sums up the others. Its memory is bounded. */
import { FetchRequest } from "../../../protocol/wire/messages/01-fetch.js";
import { ProduceRequest } from "../../../protocol/wire/messages/00-produce.js";
import type { TraceSlowResponse } from "../../../protocol/wire/internal/trace-slow-requests.js";
import type { Pause, ThreadWatch, World } from "../../../platform/world/world.js";
import { quantileMs, Times } from "../request-latency-histograms.js";
import { RequestTrace, type Client, type Moment } from "./request-trace.js";
import { heldUp, totalMs, type Stages } from "./request-stage-durations.js";

/** Maximum number of recorded requests per node. */
export const KEPT_MAX = 200;
/** The longest client id. */
const CLIENT_MAX = 249;
/** Maximum number of garbage collection pauses kept for attribution to requests in progress. */
const PAUSES_MAX = 1_000;

type Kept = TraceSlowResponse["requests"][number] & { readonly fromMs: number; readonly toMs: number };

/** The recorder of the running trace, if there is one. */
export interface Tracing {
  recorder: SlowRequestRecorder | null;
}

class Kind {
  readonly times = new Times();
  maxMs = 0;
  slow = 0;
  readonly held = { queueMs: 0, logMs: 0, syncMs: 0, followersMs: 0, answerMs: 0, sendMs: 0 };

  add(ms: number, stages: Stages, isSlow: boolean): void {
    this.times.record(ms);
    this.maxMs = Math.max(this.maxMs, ms);
    if (!isSlow) return;
    this.slow++;
    const held = heldUp(stages);
    for (const stage of Object.keys(this.held) as (keyof Stages)[]) this.held[stage] += held[stage];
  }
}

export class SlowRequestRecorder {
  readonly #came = new WeakMap<Uint8Array, Moment>();
  /** Requests in progress; their connections limit the number. */
  readonly #open = new Set<RequestTrace>();
  readonly #kept: Kept[] = [];
  readonly #pauses: Pause[] = [];
  readonly #kinds = new Map([ProduceRequest.key, FetchRequest.key].map((key) => [key, new Kind()]));
  readonly #thread: ThreadWatch | null;

  /** @param overMs requests that take at least this long are recorded as slow */
  constructor(
    readonly world: Pick<World, "clock" | "watchThread">,
    readonly overMs: number,
  ) {
    this.#thread = world.watchThread?.((pause) => this.#onPause(pause)) ?? null;
  }

  /** A request was received completely, and waits to begin. */
  came(frame: Uint8Array): void {
    this.#came.set(frame, this.#now());
  }

  /** The request begins. Null if its API is not traced. */
  begin(apiKey: number, frame: Uint8Array, client: Client): RequestTrace | null {
    if (!this.#kinds.has(apiKey)) return null;
    const api = { key: apiKey, client, bytes: frame.length };
    const now = () => this.#now();
    const trace = new RequestTrace(this.world.clock, api, this.#came.get(frame) ?? now(), now, (ended, outcome) => {
      if (this.#open.delete(ended) && outcome === "left") this.#note(ended);
    });
    this.#open.add(trace);
    return trace;
  }

  /** Ends the trace. Requests in progress are included if they are slow already. */
  end(): Pick<TraceSlowResponse, "kinds" | "requests"> {
    const nowMs = this.world.clock.nowMs();
    for (const trace of this.#open) {
      trace.append.end();
      if (totalMs(trace.stages(nowMs)) >= this.overMs) this.#note(trace);
    }
    this.#open.clear();
    this.#thread?.end();
    const kinds = Array.from(this.#kinds, ([apiKey, { times, maxMs, slow, held }]) => ({
      apiKey,
      count: BigInt(times.count),
      p50Ms: Math.min(maxMs, quantileMs(times.buckets, 0.5) ?? 0), // accurate to within 10 %
      p99Ms: Math.min(maxMs, quantileMs(times.buckets, 0.99) ?? 0),
      maxMs,
      slow: BigInt(slow),
      held,
    }));
    const requests = this.#kept.map((one) => ({ ...one, busyMs: Math.max(0, one.busyMs - one.pausedMs) }));
    return { kinds, requests: requests.sort((a, b) => b.totalMs - a.totalMs) };
  }

  #now(): Moment {
    return { ms: this.world.clock.nowMs(), busyMs: this.#thread?.busyMs() ?? 0 };
  }

  #note(trace: RequestTrace): void {
    const now = this.#now();
    const stages = trace.stages(now.ms);
    const ms = totalMs(stages);
    const isSlow = ms >= this.overMs;
    this.#kinds.get(trace.api.key)?.add(ms, stages, isSlow);
    if (isSlow) this.#keep(trace, stages, ms, now);
  }

  #keep(trace: RequestTrace, stages: Stages, ms: number, now: Moment): void {
    const at = this.#kept.length < KEPT_MAX ? this.#kept.length : this.#quickest();
    if (ms <= (this.#kept[at]?.totalMs ?? -1)) return;
    const { partition, partitions, follower } = trace.where;
    const { since, marks, api } = trace;
    const span = { fromMs: since.ms, toMs: now.ms };
    const pausedMs = this.#pauses.reduce((sum, pause) => sum + overlapMs(pause, span), 0);
    this.#kept[at] = {
      apiKey: api.key,
      atMs: BigInt(Math.round(this.world.clock.wallMs() - (now.ms - marks.cameMs))),
      clientId: api.client.clientId?.slice(0, CLIENT_MAX) ?? null,
      host: api.client.host,
      topic: partition.topic,
      partition: partition.partition,
      partitions,
      bytes: BigInt(trace.bytes),
      totalMs: ms,
      isOpen: marks.leftMs === Infinity,
      stages,
      follower,
      pausedMs,
      busyMs: Math.max(0, now.busyMs - since.busyMs - trace.ownMs),
      ...span,
    };
  }

  #quickest(): number {
    return this.#kept.reduce((found, one, i) => (one.totalMs < (this.#kept[found]?.totalMs ?? 0) ? i : found), 0);
  }

  /** Pauses are reported late, so requests that have already completed are updated too. */
  #onPause(pause: Pause): void {
    if (this.#pauses.push(pause) > PAUSES_MAX) this.#pauses.shift();
    this.#kept.forEach((one, i) => {
      const ms = overlapMs(pause, one);
      if (ms > 0) this.#kept[i] = { ...one, pausedMs: one.pausedMs + ms };
    });
  }
}

function overlapMs(a: Pause, b: Pause): number {
  return Math.max(0, Math.min(a.toMs, b.toMs) - Math.max(a.fromMs, b.fromMs));
}
