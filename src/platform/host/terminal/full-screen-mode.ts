/**
 * Full-screen terminal mode with raw key input. The terminal is restored whenever the process exits or is suspended.
 */
import * as fs from "node:fs";
import { emitKeypressEvents, type Interface, type Key } from "node:readline";

/** The alternate screen, without a cursor and without wrapping. */
const ENTER = "\u001b[?1049h\u001b[?25l\u001b[?7l";
const LEAVE = "\u001b[0m\u001b[?7h\u001b[?25h\u001b[?1049l";
/** How long after Escape the rest of a key's sequence may come. */
const ESCAPE_MS = 50;
const SIGNALS = { SIGHUP: 1, SIGINT: 2, SIGQUIT: 3, SIGTERM: 15 } as const;

export interface Screen {
  size(): { readonly columns: number; readonly rows: number };
  /** Draws from the top, and clears the rest of the screen. */
  draw(lines: readonly string[]): void;
  close(): void;
}

export interface ScreenEvents {
  /** A character, or the name of another key: `up`, `return`, `escape`, `ctrl-c`. */
  readonly key: (key: string) => void;
  /** Called after a resize, or when the process resumes from suspension. */
  readonly redraw: () => void;
}

export function hasScreen(): boolean {
  return process.stdout.isTTY && process.stdin.isTTY && process.env["TERM"] !== "dumb";
}

export function openScreen(on: ScreenEvents): Screen {
  const { stdin, stdout } = process;
  let isShown = false;
  const enter = () => {
    stdin.setRawMode(true);
    if (!isShown) stdout.write(ENTER);
    isShown = true;
  };
  const leave = () => {
    if (!isShown) return;
    isShown = false;
    try {
      fs.writeSync(stdout.fd, LEAVE);
      stdin.setRawMode(false);
    } catch {
      // The terminal is gone.
    }
  };
  const onKey = (text: string | undefined, { name = "", ctrl = false }: Key) => {
    if (ctrl && name === "z") {
      if (process.platform === "win32") return;
      leave();
      // Signals the whole process group, as the terminal would, so that npx and scripts stop too.
      process.kill(0, "SIGTSTP");
      return resume();
    }
    on.key(ctrl ? `ctrl-${name}` : text !== undefined && /^\P{C}$/u.test(text) ? text : name);
  };
  const resume = () => {
    enter();
    on.redraw();
  };
  emitKeypressEvents(stdin, { escapeCodeTimeout: ESCAPE_MS } as unknown as Interface); // no other field is read
  for (const [signal, number] of Object.entries(SIGNALS)) process.on(signal, () => process.exit(128 + number));
  process.on("exit", leave).on("SIGCONT", resume);
  stdin.on("keypress", onKey).on("end", () => process.exit(0));
  stdin.on("error", () => process.exit(1));
  stdout.on("resize", on.redraw);
  enter();
  return {
    size: () => ({ columns: stdout.columns || 80, rows: stdout.rows || 24 }),
    draw: (lines) => {
      const text = lines.map((line, i) => `\u001b[${i + 1};1H\u001b[K${line}`).join("");
      if (isShown) stdout.write(lines.length < stdout.rows ? `${text}\r\n\u001b[J` : text);
    },
    close: () => {
      process.off("SIGCONT", resume);
      stdin.off("keypress", onKey).pause();
      leave();
    },
  };
}
