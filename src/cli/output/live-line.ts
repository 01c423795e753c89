/** Shows the progress of a long operation: one line that is overwritten on a terminal, or periodic lines otherwise. */
import { oneLine } from "../../platform/base/escape-control-characters.js";
import { errorColumns, overwriteLine, printError, uptimeMs } from "../../platform/host/process/args-env-stdio.js";
import type { ProgressLine } from "../../tools/common/prompts-and-progress.js";
import { note as printNote } from "./stderr-messages.js";

const TERMINAL_EVERY_MS = 100;
const PLAIN_EVERY_MS = 10_000;

export class LiveLine {
  readonly #everyMs: number;
  #nextMs: number;
  #open = false;

  /** @param columns the terminal's width, or null without a terminal, in which case progress goes to standard error */
  constructor(
    readonly columns: number | null,
    readonly stream: "stdout" | "stderr" = "stdout",
  ) {
    this.#everyMs = columns === null ? PLAIN_EVERY_MS : TERMINAL_EVERY_MS;
    this.#nextMs = uptimeMs() + this.#everyMs; // a fast command shows no progress
  }

  /** Shows the text, unless the previous update was too recent. */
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

export async function withProgress<T>(run: (line: ProgressLine & { end(): void }) => Promise<T>): Promise<T> {
  const line = new LiveLine(errorColumns(), "stderr");
  const warn = (text: string) => {
    line.end();
    printNote(text);
  };
  try {
    const everyMs = line.columns === null ? 15_000 : 1_000;
    const end = () => line.end();
    return await run({ everyMs, note: (text) => line.showNow(text), show: (text) => line.show(text), warn, end });
  } finally {
    line.end();
  }
}
