/** Tracks a restore's progress, so that a failed or stopped restore can report the state of each topic. */
import type { Clock, Timer } from "../../../platform/world/clock.js";
import { Stopped } from "../../copy/disk-space-gate.js";
import { someNames } from "../../../platform/format/lists.js";
import { restoreAgain } from "./suggested-commands.js";
import type { LocatedRestoreOptions } from "./types.js";
import type { Plan } from "./plan-restore.js";

const STOP_CHECK_MS = 100;

/** "deleting" lasts until --replace has recreated the topic. Each state is entered before its request is sent. */
type TopicState = "untouched" | "deleting" | "incomplete" | "complete";

export class RestoreProgress {
  readonly #states: Map<string, TopicState>;

  constructor(
    readonly plan: Plan,
    readonly options: LocatedRestoreOptions,
  ) {
    this.#states = new Map(plan.topics.map(({ name }) => [name, "untouched"]));
  }

  /** @throws Stopped, so that nothing changes after `leftBehind` has reported the state */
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
    // Once the old topics are deleted, repeating --replace could only delete newly produced records.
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

export function throwIfStopped({ isStopped }: Pick<LocatedRestoreOptions, "isStopped">): void {
  if (isStopped?.() === true) throw stopped();
}

/**
 * After a stop signal, abandons `work`, which may be blocked for minutes by a leader, store or throttle. This is safe
 * because a restore can resume from any state.
 * @throws Stopped
 */
export function untilStopped<T>(
  work: Promise<T>,
  clock: Clock,
  { isStopped }: Pick<LocatedRestoreOptions, "isStopped">,
): Promise<T> {
  if (isStopped === undefined) return work;
  let timer: Timer;
  const stop = new Promise<never>((_, reject) => {
    const check = (): void => {
      if (isStopped()) reject(stopped());
      else timer = clock.after(STOP_CHECK_MS, check);
    };
    timer = clock.after(STOP_CHECK_MS, check);
  });
  return Promise.race([work, stop]).finally(() => timer.cancel());
}
