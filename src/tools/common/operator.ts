/** What a tool may say to the person who runs it, or ask them. A tool prints nothing: its caller gives it these. */
import type { Clock } from "../../platform/world/clock.js";

/** Shows the text. @returns whether the user agrees */
export type Ask = (text: string) => Promise<boolean>;

/** For work that looks for its progress only as often as it is shown. */
export interface ProgressLine {
  readonly everyMs: number;
  readonly note: (text: string) => void;
  /** For progress that is reported more often. */
  readonly show: (text: () => string) => void;
  /** Stays on the screen. */
  readonly warn: (text: string) => void;
}

/** Notes the text for as long as the work takes. @param text null: nothing to show yet */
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
