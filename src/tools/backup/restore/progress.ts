/** How far a restore has come, so that one that fails or is stopped can say what it leaves behind. */
import type { Clock, Timer } from "../../../platform/world/clock.js";
import { Stopped } from "../../copy/room-gate.js";
import { someNames } from "../../../platform/format/lists.js";
import { restoreAgain } from "./advice.js";
import type { Placed } from "./types.js";
import type { Plan } from "./plan.js";

const STOP_CHECK_MS = 100;

/** deleting: by --replace, and not created again yet. Each state is entered before its request is sent. */
type TopicState = "untouched" | "deleting" | "incomplete" | "complete";

export class Progress {
  readonly #states: Map<string, TopicState>;

  constructor(
    readonly plan: Plan,
    readonly options: Placed,
  ) {
    this.#states = new Map(plan.topics.map(({ name }) => [name, "untouched"]));
  }

  /** @throws Stopped, so that nothing changes after `leftBehind` has spoken */
  enter(topic: string, state: TopicState): void {
    throwIfStopped(this.options);
    this.#states.set(topic, state);
  }

  leftBehind(): string {
    const { plan, options } = this;
    const said = (state: TopicState, text: string) => {
      const names = [...this.#states].flatMap(([name, is]) => (is === state ? name : []));
      return names.length === 0 ? [] : [`${someNames(names)}: ${text}`];
    };
    const rest = [...(plan.groups.length > 0 ? ["groups"] : []), ...plan.cluster.map(({ part }) => part)];
    // Once the old topics are gone, --replace could only delete what somebody has written since.
    const replace = plan.topics.some(
      ({ name, action }) => action === "replace" && ["untouched", "deleting"].includes(this.#states.get(name) ?? ""),
    );
    const command = restoreAgain(options, {
      backup: plan.manifest.header.id,
      with: [...new Set([...(options.with ?? []), ...plan.cluster.map(({ part }) => part)])],
      replace,
    });
    return [
      "the restore did not complete",
      ...said("complete", "restored"),
      ...said("incomplete", "incomplete, with retention disabled until a restore completes"),
      ...said("deleting", "being deleted, and not restored yet"),
      ...said("untouched", "unchanged"),
      ...(rest.length === 0 ? [] : [`${rest.join(", ")}: may be missing`]),
      `run ${command} to resume`,
    ].join("\n  ");
  }
}

const stopped = () => new Stopped("stopped by a signal");

export function throwIfStopped({ isStopped }: Pick<Placed, "isStopped">): void {
  if (isStopped?.() === true) throw stopped();
}

/** Does not wait for the work, which may wait minutes for a leader, a store or a throttle: a restore can go on from any state. @throws Stopped */
export function untilStopped<T>(work: Promise<T>, clock: Clock, { isStopped }: Pick<Placed, "isStopped">): Promise<T> {
  if (isStopped === undefined) return work;
  let timer: Timer;
  const stop = new Promise<never>((_, reject) => {
    const look = (): void => {
      if (isStopped()) reject(stopped());
      else timer = clock.after(STOP_CHECK_MS, look);
    };
    timer = clock.after(STOP_CHECK_MS, look);
  });
  return Promise.race([work, stop]).finally(() => timer.cancel());
}
