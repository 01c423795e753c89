// Processes that play runs, one at a time each. One that dies or says nothing for too long has found something as well: it is replaced, and its run fails.
import { spawn } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";

const SILENT_MAX_MS = 200_000; // of its own time on a processor: CI gives it only what others leave
const RUNS_MAX = 150; // of one process: what a run leaves behind does not add up. A new one takes ten runs to be quick

/** A simulation has no latency to protect, and these collections take a tenth less CPU time. */
const NODE_FLAGS = ["--enable-source-maps", "--single-threaded-gc", "--no-incremental-marking", "--no-flush-bytecode"];

export class Players {
  #folder;
  #idle = [];
  #waiting = [];
  #all = new Set();
  count;

  /** @param folder holds dist/; @param jobs processes at once */
  constructor({ folder, jobs }) {
    this.#folder = folder;
    this.count = jobs;
    this.#idle = Array.from({ length: jobs }, () => null); // made when they are first needed
  }

  /** A process of its own, for who asks; to be ended by them. */
  fresh() {
    const player = new Player(this.#folder, this.#all);
    return player;
  }

  /** @returns { name, file, plan, result, cpuMs }; of a process that died the plan has a seed alone */
  async play(job) {
    if (this.#idle.length === 0) await new Promise((free) => this.#waiting.push(free));
    let player = this.#idle.pop() ?? null;
    if (player === null || player.isOver || player.runs >= RUNS_MAX) {
      player?.end();
      player = this.fresh();
    }
    try {
      return await player.play(job);
    } finally {
      this.#idle.push(player);
      this.#waiting.shift()?.();
    }
  }

  async close() {
    for (const player of this.#all) player.end();
  }

  kill() {
    for (const player of this.#all) player.kill();
  }
}

class Player {
  runs = 0;
  isOver = false;
  #child;
  #answer = null;
  #errors = "";
  #timer = null;

  constructor(folder, all) {
    this.#child = spawn(process.execPath, [...NODE_FLAGS, join(import.meta.dirname, "play.mjs"), folder], {
      stdio: ["pipe", "pipe", "pipe"],
    });
    all.add(this);
    createInterface({ input: this.#child.stdout }).on("line", (line) => this.#settle(JSON.parse(line)));
    this.#child.stderr.on("data", (bytes) => (this.#errors = (this.#errors + String(bytes)).slice(-4_000)));
    this.#child.stdin.on("error", () => undefined); // it has died, which "close" tells
    this.#child.on("close", (code, signal) => {
      this.isOver = true;
      all.delete(this);
      this.#settle(null, `the process ended by ${signal ?? `code ${code}`}: ${this.#errors}`);
    });
  }

  play(job) {
    this.runs++;
    const begunMs = cpuMsOf(this.#child.pid);
    let seenMs = begunMs;
    this.#timer = setInterval(() => {
      const usedMs = cpuMsOf(this.#child.pid);
      if (usedMs === seenMs || usedMs - begunMs >= SILENT_MAX_MS * 0.9) this.kill(); // it waits for ever, or it spins
      seenMs = usedMs;
    }, SILENT_MAX_MS);
    return new Promise((resolve) => {
      this.#answer = { resolve, job };
      this.#child.stdin.write(`${JSON.stringify(job)}\n`);
    });
  }

  end() {
    this.#child.stdin.end();
  }

  kill() {
    this.#child.kill("SIGKILL");
  }

  #settle(said, fault = "") {
    const answer = this.#answer;
    if (answer === null) return;
    this.#answer = null;
    clearInterval(this.#timer);
    answer.resolve(said ?? died(answer.job, fault));
  }
}

/** Always 0 where the system does not say, so that real time counts there. */
function cpuMsOf(pid) {
  try {
    const [user, system] = readFileSync(`/proc/${pid}/stat`, "utf8").split(") ").at(-1).split(" ").slice(11, 13);
    return (Number(user) + Number(system)) * 10;
  } catch {
    return 0;
  }
}

/** As if it were a result: a run that takes its process with it violates the first rule there is. */
function died({ name, seed, file }, text) {
  const result = {
    seed: seed ?? file,
    violations: [{ rule: "process", atMs: 0, text }],
    faultsMs: 0,
    virtualMs: 0,
    realMs: 0,
    events: 0,
    traceHash: "",
    diskHash: "",
    bites: {},
    overlapped: false,
    sometimes: {},
    requests: { ok: 0, failed: 0, unknown: 0 },
    acknowledged: { none: 0, leader: 0, all: 0 },
  };
  return { name, file, plan: { seed: seed ?? file }, result, cpuMs: 0 };
}
