/** Numbered log lines, written as services write them: to files that are rotated, that get new names, and that appear complete. */
import { appendFileSync, mkdirSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";

const WORDS = [
  "GET /orders 200",
  "Zahlung geprüft, 12 €",
  "注文を受け付けました",
  "Привет, мир",
  "retry 🚚 → 🏠",
  "a\tb  c ",
];
const LINES_PER_WRITE = 50;

/** Most are short, every 97th is empty, some are as long as a dumped request. */
export function line(i) {
  if (i % 97 === 0) return "";
  const length = i % 19_997 === 7 ? 600_000 : i % 997 === 3 ? 30_000 : 40 + (i % 200);
  return `${String(i).padStart(9, "0")} INFO ${WORDS[i % WORDS.length].padEnd(length, "·x")}`;
}

export class LogFiles {
  written = 0;
  #folder;
  #total;
  #turn = 0;
  #rotated = new Set();
  #collected = "";

  constructor(folder, total) {
    this.#folder = folder;
    this.#total = total;
    for (const one of ["live", "finished"]) mkdirSync(join(folder, one), { recursive: true });
  }

  writeUpTo(end) {
    while (this.written < Math.min(end, this.#total)) {
      const length = Math.min(LINES_PER_WRITE, this.#total - this.written);
      const text = Array.from({ length }, () => `${line(this.written++)}\n`).join("");
      const turn = this.#turn++;
      if (turn % 4 < 2) this.#appendRotating(turn % 4 === 0 ? "api" : "web", text);
      else if (turn % 4 === 2) this.#append(`audit-${Math.floor((this.written * 10) / this.#total)}`, text);
      else this.#collected += text;
      if (turn % 400 === 399 || this.written === this.#total) this.#finish();
    }
  }

  #append(name, text) {
    const path = join(this.#folder, "live", `${name}.log`);
    appendFileSync(path, text);
    return path;
  }

  /** Only once: Flume misses a file that has come and gone between two of its looks. */
  #appendRotating(name, text) {
    const path = this.#append(name, text);
    if (this.written < this.#total * 0.6 || this.#rotated.has(name)) return;
    renameSync(path, `${path}.1`);
    this.#rotated.add(name);
  }

  #finish() {
    const name = `batch-${this.written}`;
    writeFileSync(join(this.#folder, name), this.#collected);
    renameSync(join(this.#folder, name), join(this.#folder, "finished", name));
    this.#collected = "";
  }
}
