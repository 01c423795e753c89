/**
 * Limits how fast replicas catch up, so that a reassignment leaves disk and network bandwidth for clients (KIP-73).
 * Each broker has a leader rate and a follower rate, and each topic lists its throttled replicas:
 *
 *     leader.replication.throttled.rate         bytes per second that a broker sends
 *     follower.replication.throttled.rate       bytes per second that a broker fetches
 *     leader.replication.throttled.replicas     partition:leader, or *
 *     follower.replication.throttled.replicas   partition:follower, or *
 *
 * Only replicas outside the ISR are throttled and counted. Kafka also counts ISR traffic, so no replica can catch up
 * there if the limit is below the produce rate.
 */
import type { NodeId } from "../../platform/base/branded-id-types.js";
import type { Coordination } from "../../controller/coordination/broker-facing-interface.js";
import type { MetadataImage } from "../../controller/metadata/image-interfaces.js";
import { listOf } from "../../controller/metadata/parse-setting-value.js";
import type { SettingsReader, BrokerNumberName } from "../../controller/metadata/broker-settings.js";
import { isElectable } from "./follower/replica-electability-checks.js";
import type { Replica } from "./replica.js";

/** These match Kafka's replication.quota.window.num and replication.quota.window.size.seconds. */
const SAMPLES = 11;
const SAMPLE_MS = 1_000;

/** A sliding window of the bytes transferred in the last few seconds. */
export class RateWindow {
  #samples: { readonly sinceMs: number; bytes: number }[] = [];

  record(bytes: number, nowMs: number): void {
    this.#forget(nowMs);
    const last = this.#samples.at(-1);
    if (last !== undefined && nowMs - last.sinceMs < SAMPLE_MS) last.bytes += bytes;
    else this.#samples.push({ sinceMs: nowMs, bytes });
  }

  /**
   * The bytes that may be transferred now; zero or less if the quota is exhausted. Capped at one second's quota to
   * avoid bursts.
   */
  left(rate: number, nowMs: number): number {
    this.#forget(nowMs);
    const spanMs = Math.max(SAMPLE_MS, nowMs - (this.#samples[0]?.sinceMs ?? nowMs));
    return Math.min(rate, (rate * spanMs) / 1_000 - this.#total());
  }

  /** Estimates the time until `bytes` may be transferred. */
  waitMs(rate: number, bytes: number, nowMs: number): number {
    if (rate <= 0) return SAMPLE_MS;
    if (this.left(rate, nowMs) >= bytes) return 0;
    const dueMs = (this.#samples[0]?.sinceMs ?? nowMs) + ((this.#total() + bytes) / rate) * 1_000;
    return Math.min(SAMPLE_MS, Math.max(1, dueMs - nowMs)); // capped, because old samples expire meanwhile
  }

  #total(): number {
    return this.#samples.reduce((sum, one) => sum + one.bytes, 0);
  }

  #forget(nowMs: number): void {
    const [first] = this.#samples;
    if (first !== undefined && nowMs - first.sinceMs >= SAMPLES * SAMPLE_MS)
      this.#samples = this.#samples.filter((one) => nowMs - one.sinceMs < SAMPLES * SAMPLE_MS);
  }
}

export interface ThrottleParts {
  readonly self: NodeId;
  readonly image: () => MetadataImage;
  readonly nowMs: () => number;
  readonly settings: SettingsReader<"number">;
}

/** A rate at or above this value, which is the default, disables the throttle. */
const UNLIMITED = Number.MAX_SAFE_INTEGER;
/** Less than this fraction of one second's quota counts as zero, to avoid a fetch and a sync for only a few bytes. */
const PORTION = 0.1;

/** A broker's leader-side or follower-side replication throttle. */
export class Throttle {
  readonly #window = new RateWindow();
  readonly #rate: BrokerNumberName;
  readonly #replicas: string;
  /** Parsed lists of throttled replicas, by topic. */
  readonly #lists = new Map<string, { readonly text: string; readonly has: (partition: number) => boolean }>();

  constructor(
    side: "leader" | "follower",
    readonly parts: ThrottleParts,
  ) {
    this.#rate = `${side}.replication.throttled.rate`;
    this.#replicas = `${side}.replication.throttled.replicas`;
  }

  /** Bytes that throttled replicas may fetch now; Infinity without a rate. */
  left(): number {
    const rate = this.parts.settings.number(this.#rate);
    if (rate < UNLIMITED) {
      const left = this.#window.left(rate, this.parts.nowMs());
      return left < rate * PORTION ? 0 : left;
    }
    if (this.#lists.size > 0) this.#lists.clear();
    return Infinity;
  }

  /** The time until quota is available, or 0 if it is available now. */
  waitMs(): number {
    const rate = this.parts.settings.number(this.#rate);
    return rate < UNLIMITED ? this.#window.waitMs(rate, rate * PORTION, this.parts.nowMs()) : 0;
  }

  /** Whether this replica is in the topic's list of throttled replicas. */
  slows(topic: string, partition: number): boolean {
    const text = this.parts.image().config("topic", topic).get(this.#replicas) ?? "";
    if (text === "") return false;
    let list = this.#lists.get(topic);
    if (list?.text !== text) this.#lists.set(topic, (list = { text, has: readList(text, this.parts.self) }));
    return list.has(partition);
  }

  record(bytes: number): void {
    this.#window.record(bytes, this.parts.nowMs());
  }
}

function readList(text: string, self: NodeId): (partition: number) => boolean {
  const items = listOf(text);
  if (items.includes("*")) return () => true;
  const own = new Set(
    items.flatMap((item) => (Number(item.split(":")[1]) === self ? [Number(item.split(":")[0])] : [])),
  );
  return (partition) => own.has(partition);
}

/** The follower's throttle. Throttled replicas take turns using the quota, and other replicas fetch normally. */
export class FollowerThrottle extends Throttle {
  constructor(
    parts: ThrottleParts,
    readonly coordination: Coordination,
  ) {
    super("follower", parts);
  }

  /** Members of the ISR or ELR, and replicas that are caught up, are never throttled. */
  slowsReplica(replica: Replica): boolean {
    return (
      !replica.isCaughtUp &&
      this.slows(replica.topic, replica.partition) &&
      !isElectable(this.coordination, this.parts.self, replica.log)
    );
  }

  /** Called before the records are appended: afterwards the replica may be caught up. */
  recordFetched(replica: Replica, bytes: number): void {
    if (this.left() < Infinity && this.slowsReplica(replica)) this.record(bytes);
  }
}
