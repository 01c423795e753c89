/**
 * Records a run for the player of `kontiki simulate --watch`: the faults, and a frame for each change of the Raft or
 * ZooKeeper state. Recording does not affect the run.
 */
import type { Moment } from "../../../protocol/reports/quorum-view-types.js";
import type { Frame, RecordedFault, Recording } from "../../../protocol/reports/simulation-recording.js";
import type { SimCluster } from "../cluster/cluster.js";
import type { ActiveFaults } from "../faults/active-faults.js";
import type { RunResult } from "../run-types.js";
import type { Watcher } from "../run-plan.js";
import { momentOf } from "./capture-quorum-state.js";

/** A frame with nine nodes takes 3 kB as JSON. */
const FRAMES_MAX = 4_000;
const FAULTS_MAX = 1_000;
const TEXT_MAX = 600;
/** The recording ends this long after the last change, even if the run continues. */
const TAIL_MS = 1_000;

interface Kept extends Frame {
  /** Whether only log positions changed in this frame. */
  readonly isRoutine: boolean;
}

export class FrameRecorder implements Watcher {
  #frames: Kept[] = [];
  #faults: RecordedFault[] = [];
  #last = { whole: "", roles: "" };
  #isThinned = false;
  #isCut = false;

  constructor(readonly framesMax = FRAMES_MAX) {}

  afterEvent(cluster: SimCluster, faults: ActiveFaults): void {
    const moment = momentOf(cluster, faults);
    const whole = JSON.stringify(moment);
    if (whole === this.#last.whole) return;
    const roles = withoutPositions(moment);
    const atMs = cluster.sim.nowMs;
    const replaced = this.#frames.at(-1)?.atMs === atMs ? this.#frames.pop() : undefined;
    this.#frames.push({ atMs, moment, isRoutine: roles === this.#last.roles && replaced?.isRoutine !== false });
    this.#last = { whole, roles };
    if (this.#frames.length > this.framesMax) this.#dropFrames();
  }

  onFault(kind: string, machines: readonly string[], fromMs: number): (untilMs: number) => void {
    const isOfNodes = machines.every((name) => name.startsWith("n"));
    const names = machines.map((name) => (isOfNodes ? name.slice(1) : name)).sort();
    const targets = `${isOfNodes ? "node" : "server"}${names.length === 1 ? "" : "s"} ${names.join(", ")}`;
    const fault = { kind, targets, fromMs, untilMs: null as number | null };
    if (this.#faults.push(fault) > FAULTS_MAX) {
      this.#faults.shift();
      this.#isCut = true;
    }
    return (untilMs) => void (fault.untilMs = untilMs);
  }

  recording({ violations, virtualMs }: RunResult, about: Pick<Recording, "title" | "command">): Recording {
    const frames = this.#frames.map(({ atMs, moment }) => ({ atMs, moment }));
    const [first] = violations;
    const lastMs = Math.max(frames.at(-1)?.atMs ?? 0, ...this.#faults.map((one) => one.untilMs ?? one.fromMs));
    const startMs = frames[0]?.atMs ?? 0;
    return {
      ...about,
      frames,
      faults: this.#faults.filter(({ untilMs }) => untilMs === null || untilMs >= startMs),
      violation: first === undefined ? null : { ...first, text: first.text.slice(0, TEXT_MAX) },
      endMs: first === undefined ? Math.min(virtualMs, lastMs + TAIL_MS) : virtualMs,
      omitted: this.#isCut
        ? "This run is long: its beginning is left out, and so are single steps of the log."
        : this.#isThinned
          ? "This run is long: single steps of the log are left out, above all early ones. Every change of a role is there."
          : null,
    };
  }

  /**
   * Drops every second routine frame, and then the oldest frames if necessary. The newest frames are kept, because a
   * violation ends the run.
   */
  #dropFrames(): void {
    const frames = this.#frames;
    this.#frames = frames.filter(({ isRoutine }, i) => !isRoutine || i % 2 === 0 || i === frames.length - 1);
    this.#isThinned = true;
    if (this.#frames.length <= this.framesMax * 0.9) return;
    this.#frames = this.#frames.slice(-Math.floor(this.framesMax * 0.75));
    this.#isCut = true;
  }
}

const POSITIONS: ReadonlySet<string> = new Set([
  "last",
  "terms",
  "internal",
  "commit",
  "applied",
  "position",
  "counter",
]);

function withoutPositions(moment: Moment): string {
  return JSON.stringify(moment, (name, value: unknown) => (POSITIONS.has(name) ? undefined : value));
}
