/** Callbacks for confirmation prompts and progress output. Tools never print directly; their caller supplies these. */
import type { Clock } from "../../platform/world/clock.js";

/** Shows a confirmation prompt. @returns whether the user confirmed */
export type Ask = (text: string) => Promise<boolean>;

/** A progress display. Tasks that poll for their progress call `note` every `everyMs`. */
export interface ProgressLine {
  readonly everyMs: number;
  readonly note: (text: string) => void;
  /** A rate-limited `note`, for tasks that report progress more often. */
  readonly show: (text: () => string) => void;
  /** Prints a message that later progress output does not overwrite. */
  readonly warn: (text: string) => void;
}

/** Shows progress periodically until `work` settles. @param text returns null if there is nothing to show yet */
export async function noteDuring<T>(
  work: Promise<T>,
  clock: Clock,
  { everyMs, note }: Pick<ProgressLine, "everyMs" | "note">,
  text: () => string | null,
): Promise<T> {
  const show = (): void => {
    const shown = text();
    if (shown !== null) note(shown);
    timer = clock.after(everyMs, show);
  };
  let timer = clock.after(0, show);
  return work.finally(() => timer.cancel());
}
