/**
 * Determines which data a run may legitimately lose, because of its settings or because its faults exceed a topic's
 * durability guarantees.
 */
import { UNDER_PRESSURE } from "../../../controller/metadata/setting-layers.js";
import { VOLUME_KINDS } from "../faults/injector-registry.js";
import type { Excuse } from "../invariant-exemptions.js";
import type { Partition } from "../oracle/client-operation-types.js";
import type { Allowances } from "../oracle/rule-interface.js";
import { SHARE_STATE_TOPIC } from "../oracle/share-history.js";
import type { MachineClock } from "../../sim-host/clock.js";
import type { Plan } from "../plan/plan-schema.js";
import type { Run } from "../run-types.js";
import { earliestPassedMs } from "../wall-clock-expiry.js";

const DAY_MS = 86_400_000;
const MINUTE_MS = 60_000;
const DEFAULT_OFFSETS_MINUTES = 7 * 24 * 60;

/** Returns the plan's `producer.id.expiration.ms`. */
export function producerExpiryMs({ settings }: Plan): number {
  return Number(settings["producer.id.expiration.ms"] ?? DAY_MS);
}

export function isShareStateUnclean(rolledBack: ReadonlySet<string>): boolean {
  return [...rolledBack].some((name) => name.startsWith(SHARE_STATE_TOPIC));
}

export class RunAllowances implements Allowances {
  readonly #producerExpiryMs: number;
  readonly #offsetsExpiryMs: number;
  readonly #topics: ReadonlyMap<string, { readonly retains: boolean; readonly compacted: boolean }>;

  /** @param clocks the brokers' clocks */
  constructor(
    private readonly run: Pick<Run, "plan" | "losses" | "highestStarts" | "excuse">,
    readonly clocks: readonly MachineClock[],
  ) {
    const { plan } = run;
    const { settings } = plan;
    this.#producerExpiryMs = producerExpiryMs(plan);
    this.#offsetsExpiryMs = Number(settings["offsets.retention.minutes"] ?? DEFAULT_OFFSETS_MINUTES) * MINUTE_MS;
    const brokerRetains = ["log.retention.ms", "log.retention.bytes", "log.retention.minutes"].some(
      (name) => name in settings,
    );
    const mayFill = plan.faults.some(({ kind }) => VOLUME_KINDS.has(kind));
    this.#topics = new Map(
      plan.topics.map(({ name, configs }) => {
        // The invariants `retention` and `pressure-spares` check how much is deleted.
        const deletesEarly = mayFill && (configs[UNDER_PRESSURE] ?? settings[UNDER_PRESSURE]) === "delete";
        return [
          name,
          {
            compacted: configs["cleanup.policy"]?.includes("compact") ?? false,
            retains: brokerRetains || "retention.ms" in configs || "retention.bytes" in configs || deletesEarly,
          },
        ];
      }),
    );
  }

  mayLose({ topicId, index }: Partition, offset?: number, epoch = -1): boolean {
    if (this.run.losses.size === 0) return false;
    const mayLose = (this.run.losses.get(`${topicId}/${index}`) ?? []).some(
      (loss) => epoch < loss.epoch && loss.from <= (offset ?? loss.from) && (offset ?? loss.from) < loss.end,
    );
    if (mayLose && offset === undefined) this.run.excuse?.("unchecked-partition", `${topicId}/${index}`);
    return mayLose;
  }

  excuse(excuse: Excuse, { number }: Partition): void {
    this.run.excuse?.(excuse, number);
  }

  mayLoseShareState(): boolean {
    const losses = [...this.run.losses.values()].flat();
    return isShareStateUnclean(new Set(losses.filter(({ from, end }) => from < end).map(({ topic }) => topic)));
  }

  highestStart({ topic, index }: Partition): number {
    return this.hasRetention({ topic }) ? (this.run.highestStarts.get(`${topic}-${index}`) ?? 0) : 0;
  }

  /** Each broker tracks a producer's last activity with its own clock. */
  producerExpiresMs(sinceMs: number): number {
    return Math.min(...this.clocks.map((clock) => earliestPassedMs([clock], sinceMs, this.#producerExpiryMs)));
  }

  /**
   * The time at which a group became empty is stored in the log, so it may come from a previous coordinator's clock.
   */
  offsetsExpireMs(sinceMs: number): number {
    return earliestPassedMs(this.clocks, sinceMs, this.#offsetsExpiryMs);
  }

  isCompacted({ topic }: Partition): boolean {
    return this.#topics.get(topic)?.compacted ?? false;
  }

  hasRetention({ topic }: Pick<Partition, "topic">): boolean {
    return this.#topics.get(topic)?.retains ?? false;
  }
}
