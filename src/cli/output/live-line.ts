/** Progress of something that takes long: one line that is overwritten on a terminal, a new line now and then elsewhere. */
import { oneLine } from "../../platform/base/terminal-text.js";
import { errorColumns, overwriteLine, printError, uptimeMs } from "../../platform/host/process/process.js";
import type { Clock } from "../../platform/world/clock.js";
import { note as printNote } from "./note.js";

const TERMINAL_EVERY_MS = 100;
const PLAIN_EVERY_MS = 10_000;

export class LiveLine {
  readonly #everyMs: number;
  #nextMs: number;
  #open = false;

  /** @param columns of the terminal; null: there is none, and lines go to standard error, apart from the results */
  constructor(
    readonly columns: number | null,
    readonly stream: "stdout" | "stderr" = "stdout",
  ) {
    this.#everyMs = columns === null ? PLAIN_EVERY_MS : TERMINAL_EVERY_MS;
    this.#nextMs = uptimeMs() + this.#everyMs; // a short command shows none
  }

  /** Leaves out what comes too soon after the last line. */
  show(text: () => string): void {
    const nowMs = uptimeMs();
    if (nowMs < this.#nextMs) return;
    this.#nextMs = nowMs + this.#everyMs;
    this.showNow(text());
  }

  showNow(text: string): void {
    if (this.columns === null) return printError(`${text}\n`);
    overwriteLine(this.stream, oneLine(text).slice(0, this.columns - 1));
    this.#open = true;
  }

  end(): void {
    if (this.#open) overwriteLine(this.stream, "");
    this.#open = false;
  }
}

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

export async function withProgress<T>(run: (line: ProgressLine) => Promise<T>): Promise<T> {
  const line = new LiveLine(errorColumns(), "stderr");
  const warn = (text: string) => {
    line.end();
    printNote(text);
  };
  try {
    const everyMs = line.columns === null ? 15_000 : 1_000;
    return await run({ everyMs, note: (text) => line.showNow(text), show: (text) => line.show(text), warn });
  } finally {
    line.end();
  }
}
