/**
 * Reads all local logs in the background, on leaders and followers, so that corruption is found and repaired while
 * another replica still has the records. The rate is fixed: the background I/O pacer does not throttle an idle disk.
 */
import { boundedDelayMs } from "../../../platform/base/clamp-timer-delay.js";
import type { Timer } from "../../../platform/world/clock.js";
import type { World } from "../../../platform/world/world.js";
import { IoRate } from "../compaction/io-rate.js";
import type { ReplicaManagerParts } from "../replica-manager-dependencies.js";
import { loadProgress, saveProgress } from "./progress-file.js";
import { delayMs, type CompletedPass, type PassTotals, type ScrubProgress } from "./schedule.js";
import { ScrubPass, type ScrubbedLogs } from "./scrub-pass.js";

/** Shorter throttling delays accumulate, so that small logs share one wakeup. */
const SLEEP_MIN_MS = 50;
/** Progress is saved after this much scrubbing, which a crash repeats. An idle node with small logs rarely writes. */
const SAVE_AFTER_MS = 30_000;
/** Passes over small logs are a minute apart, and would displace all other events from a response. */
const ANNOUNCE_AFTER_MS = 86_400_000;
const NEW_PASS = { cursor: null, bytes: 0, tookMs: 0 } as const;

export interface ScrubStatus {
  readonly isEnabled: boolean;
  /** How far the current pass is, from 0 to 1. Null between passes. */
  readonly fraction: number | null;
  readonly last: CompletedPass | null;
  /** The bytes verified since startup. */
  readonly scrubbedBytes: number;
}

type ScrubberParts = Pick<ReplicaManagerParts, "directories" | "settings"> & ScrubbedLogs;

export class Scrubber {
  #progress: ScrubProgress = { running: null, last: null };
  #sequence = 0;
  #unsavedMs = 0;
  #pass: ScrubPass | null = null;
  #scrubbedBytes = 0;
  #announcedMs = -Infinity;
  /** Replaced when the setting changes, because a delay at a very low rate can last for days. */
  #throttle = { bytesPerSecond: 0, rate: new IoRate(), untilMs: -Infinity };
  #startedMs: number | null = null;
  #closed = false;
  #timer: Timer | null = null;
  #stepping: Promise<void> | null = null;

  constructor(
    readonly world: World,
    readonly parts: ScrubberParts,
  ) {}

  load(): void {
    const paths = this.parts.directories.online.map(({ path }) => path);
    const { sequence, ...progress } = loadProgress(this.world.disk, paths);
    this.#sequence = sequence;
    this.#progress = progress;
  }

  /** Call it once the broker has its replicas, or a pass would complete without them. Further calls have no effect. */
  start(): void {
    if (this.#startedMs !== null) return;
    this.#startedMs = this.world.clock.nowMs();
    this.reschedule();
  }

  get status(): ScrubStatus {
    const { running, last } = this.#progress;
    const isUnderway = running !== null && this.#startedMs !== null;
    const pass = isUnderway ? (this.#pass ?? new ScrubPass(this.world, this.parts, running.cursor)) : null;
    const isEnabled = this.#bytesPerSecond > 0;
    return { isEnabled, fraction: pass?.fraction ?? null, last, scrubbedBytes: this.#scrubbedBytes };
  }

  /** Sets the timer for the next step. Call it when the settings may have changed. */
  reschedule(): void {
    this.#timer?.cancel();
    const waitMs = this.#stepping === null ? this.#waitMs() : null;
    if (waitMs === null) return;
    this.#timer = this.world.clock.after(boundedDelayMs(waitMs, 1), () => {
      this.#stepping = this.#stepWhileDue().then(() => {
        this.#stepping = null;
        this.reschedule();
      });
      this.world.own(this.#stepping, "scrub");
    });
  }

  /** Waits for the current read, and saves the progress. */
  async close(): Promise<void> {
    this.#closed = true;
    this.#timer?.cancel();
    await this.#stepping;
    if (this.#unsavedMs > 0) this.#save();
  }

  get #bytesPerSecond(): number {
    return this.parts.settings.number("kontiki.log.scrub.bytes.per.second");
  }

  /** The time until the next step, or null if the scrub is not running. */
  #waitMs(): number | null {
    const { clock } = this.world;
    const bytesPerSecond = this.#bytesPerSecond;
    if (this.#startedMs === null || this.#closed || bytesPerSecond === 0) return null;
    if (bytesPerSecond !== this.#throttle.bytesPerSecond)
      this.#throttle = { bytesPerSecond, rate: new IoRate(), untilMs: -Infinity };
    const nowMs = clock.nowMs();
    const intervalMs = this.parts.settings.number("kontiki.log.scrub.interval.ms");
    const times = { intervalMs, uptimeMs: nowMs - this.#startedMs, wallMs: clock.wallMs() };
    const throttledMs = this.#throttle.untilMs - nowMs;
    return Math.max(delayMs(this.#progress, times), throttledMs < SLEEP_MIN_MS ? 0 : throttledMs);
  }

  async #stepWhileDue(): Promise<void> {
    while (this.#waitMs() === 0) {
      await this.#step();
      if (this.#unsavedMs >= SAVE_AFTER_MS) this.#save();
      if (this.#waitMs() === 0) await this.world.clock.yield();
    }
  }

  async #step(): Promise<void> {
    const { clock } = this.world;
    const before = this.#progress.running ?? NEW_PASS;
    const pass = (this.#pass ??= new ScrubPass(this.world, this.parts, before.cursor));
    const throttle = this.#throttle;
    const beganMs = clock.nowMs();
    const step = await pass.step();
    if (step === null) return this.#complete(before);
    throttle.untilMs = beganMs + throttle.rate.waitMs(step.costBytes, throttle.bytesPerSecond, beganMs);
    const tookMs = Math.max(clock.nowMs() - beganMs, (step.costBytes / throttle.bytesPerSecond) * 1000);
    const running = { cursor: pass.cursor, bytes: before.bytes + step.bytes, tookMs: before.tookMs + tookMs };
    this.#progress = { ...this.#progress, running };
    this.#scrubbedBytes += step.bytes;
    this.#unsavedMs += tookMs;
  }

  #complete({ bytes, tookMs }: PassTotals): void {
    const { clock, events, logger } = this.world;
    const totals = { bytes, tookMs: Math.round(tookMs) };
    this.#pass = null;
    this.#progress = { running: null, last: { ...totals, endedMs: clock.wallMs() } };
    // After a long pass, the pause is long too, and a restart must not lose the completion.
    if (tookMs >= SAVE_AFTER_MS) this.#save();
    if (clock.nowMs() - this.#announcedMs < ANNOUNCE_AFTER_MS) return;
    this.#announcedMs = clock.nowMs();
    logger.info({ event: "scrub-completed", ...totals }, "completed a scrub of all logs");
    events.note({ kind: "scrub-completed", ...totals });
  }

  #save(): void {
    this.#unsavedMs = 0;
    const paths = this.parts.directories.online.flatMap(({ path, space }) => (space.level === "none" ? [] : path));
    saveProgress(this.world.disk, paths, { sequence: ++this.#sequence, ...this.#progress });
  }
}
