/**
 * One run: a cluster of real processes, clients, and a schedule of faults. After all faults end, the cluster must
 * recover on its own within a time limit, and a final read of every partition verifies the acknowledged records.
 */
import { createWriteStream } from "node:fs";
import { join } from "node:path";
import { once } from "node:events";
import { SeededRandom } from "../../../src/testing/sim-host/seeded-random.js";
import type { Bucket } from "./bucket.js";
import { DamageTracker } from "./damage-tracker.js";
import { Clients, clientWorld, TOPICS } from "./clients.js";
import { Cluster } from "./cluster.js";
import { sleep, within } from "./commands.js";
import { type InjectedFault, FaultRunner } from "./fault-runner.js";
import { whatLacks } from "./enough.js";
import type { FaultInjector } from "./faults/fault-injector.js";
import type { Need } from "./machine.js";
import { compareReplicas } from "./replicas.js";
import { clock, injectedText, type LiveLine } from "./report.js";
import type { Schedule } from "./schedule.js";

export interface RunOptions {
  readonly schedule: Schedule;
  readonly nodes: number;
  readonly forMs: number;
  readonly folder: string;
  /** Keeps the history even if the run passes. */
  readonly keep: boolean;
  readonly kinds: readonly FaultInjector[];
  readonly skipped: Result["skipped"];
  readonly lacks: ReadonlyMap<Need, string>;
  readonly live: LiveLine;
  /** Makes the topics tiered. */
  readonly bucket: Bucket | undefined;
}

export interface Result {
  readonly seed: string;
  readonly tookMs: number;
  readonly faults: readonly {
    readonly kind: string;
    readonly nodes: readonly number[];
    readonly beganMs: number;
    readonly endedMs: number;
    readonly seen: string | null;
    readonly why: string;
  }[];
  readonly skipped: readonly { readonly kind: string; readonly why: string }[];
  readonly acknowledged: number;
  /** Records in the partitions at the end. */
  readonly read: number;
  readonly requests: { readonly ok: number; readonly failed: number; readonly unknown: number };
  readonly bucket?: Bucket["counts"];
  readonly okShare: number;
  readonly longestSilenceMs: number;
  /** The recovery time after the last fault, or the remaining problem if the cluster did not recover. */
  readonly recoveredMs: number | string;
  /** The error messages that nodes logged, with their counts. Most are expected results of the faults. */
  readonly errors: { readonly [message: string]: number };
  readonly violations: readonly { readonly rule: string; readonly atMs: number; readonly text: string }[];
  /** Reasons why the run is inconclusive. */
  readonly invalid: readonly string[];
}

/**
 * The ISR is full 30 s after the last fault. A node whose disk was just replaced must also stay caught up for a while
 * before it votes again.
 */
const WELL_MS = 60_000;
const SETTLE_MS = 60_000;
const FINAL_READ_MS = 180_000;
const OVERTIME = 1.5;

export async function run(options: RunOptions): Promise<Result> {
  const { schedule, folder, forMs, kinds, lacks, live, bucket } = options;
  const violations: Result["violations"][number][] = [];
  const injected: InjectedFault[] = [];
  let fromMs = performance.now();
  const nowMs = () => performance.now() - fromMs;
  const violate = (rule: string, text: string) => {
    if (violations.length < 20) violations.push({ rule, atMs: nowMs(), text });
    live.say(`VIOLATION ${rule}: ${text}`);
    runner.stop();
  };
  const asking = clientWorld((cause) => {
    if (cause !== undefined) violate("client", `who asks for the cluster's health: ${String(cause)}`);
  });
  const jumping = schedule.faults.filter(({ kind }) => kind === "clock-jump").flatMap(({ nodes }) => nodes);
  const cluster = new Cluster({
    count: options.nodes,
    folder,
    fileSystem: schedule.fileSystem,
    settings: schedule.settings,
    lacks,
    jumping,
    bucket,
    world: asking,
    onFall: (node, how) => {
      if (!runner.excuses(node.id))
        violate("fall", `node ${node.id} ended by itself (${how}): ${node.lines(node.lineCount - 6).join(" | ")}`);
    },
  });
  const damage = new DamageTracker(cluster);
  const runner: FaultRunner = new FaultRunner({
    scene: { cluster, damage },
    kinds,
    nowMs,
    endMs: forMs * OVERTIME,
    violate,
    onInjected: (one) => {
      injected.push(one);
      live.say(injectedText(one));
    },
  });

  live.say("starting the cluster");
  await cluster.start();
  let inFaults = true;
  const site = {
    bootstrap: cluster.bootstrap,
    nowMs,
    get inFaults() {
      return inFaults;
    },
    cover: () => undefined,
    starts: (host: string) => cluster.nodes.find((node) => node.host === host)?.starts ?? 0,
  };
  const clients = new Clients(site, SeededRandom.from(schedule.seed).fork("clients"), violate);
  fromMs = performance.now();
  clients.start(bucket !== undefined);
  const watch = new Acknowledgements(clients, nowMs);
  const showing = setInterval(() => {
    watch.look();
    live.show(
      `${clock(nowMs())}  ${injected.filter(({ seen }) => seen !== null).length} faults${runner.under.length === 0 ? "" : ` (now ${runner.under.map(({ kind, nodes }) => `${kind} ${nodes.join(",")}`).join("; ")})`}  ${watch.count.toLocaleString("en")} records acknowledged, the last ${(watch.silentMs / 1_000).toFixed(1)} s ago`,
    );
  }, 100);
  try {
    await runner.run(schedule);
    while (nowMs() < forMs && violations.length === 0) await sleep(100);
    inFaults = false;
    live.say(`${clock(nowMs())}  all faults are over`);
    const recoveredMs = violations.length === 0 ? await cluster.recovers(WELL_MS) : "not waited for";
    if (typeof recoveredMs === "string" && violations.length === 0)
      violate("recovery", `not well ${WELL_MS / 1_000} s after the last fault: ${recoveredMs}`);
    clients.stop();
    watch.stop();
    if (violations.length === 0) await finalRead(clients, violate);
    if (violations.length === 0) await compare(cluster, violate);
    const { requests, acknowledged } = clients.counts;
    const all = requests.ok + requests.failed + requests.unknown;
    const shown = {
      faults: injected.map(({ fault: { kind, nodes }, beganMs, endedMs, seen, why }) => ({
        kind,
        nodes,
        beganMs,
        endedMs,
        seen,
        why,
      })),
      ...(bucket && { bucket: bucket.counts }),
      skipped: options.skipped,
      acknowledged: acknowledged.all,
      okShare: all === 0 ? 0 : requests.ok / all,
    };
    return {
      ...shown,
      seed: schedule.seed,
      tookMs: nowMs(),
      read: clients.oracle.observed.partitions.reduce(
        (sum, partition) => sum + clients.oracle.observed.end(partition),
        0,
      ),
      requests,
      longestSilenceMs: watch.longestMs,
      recoveredMs,
      errors: errorsOf(cluster),
      violations,
      invalid: whatLacks(shown, {
        forMs,
        planned: schedule.faults.length,
        kinds: kinds.filter(({ lane }) => lane !== "bucket").length,
      }),
    };
  } finally {
    clearInterval(showing);
    clients.close();
    if (violations.length > 0 || options.keep) await writeHistory(clients, folder);
    await cluster.close();
    asking.halt("the run is over");
  }
}

export function errorsOf({ nodes }: Cluster): Result["errors"] {
  const sums = new Map<string, number>();
  for (const { errors } of nodes)
    for (const [message, count] of errors) sums.set(message, (sums.get(message) ?? 0) + count);
  return Object.fromEntries([...sums].sort(([, a], [, b]) => b - a));
}

async function finalRead(clients: Clients, violate: (rule: string, text: string) => void): Promise<void> {
  const quiet = () => (clients.pending.length === 0 ? true : null);
  if ((await within(SETTLE_MS, quiet)) === null)
    return violate(
      "unsettled",
      `operations are still open a minute after the last was begun: ${clients.pending.join(", ")}`,
    );
  clients.finalRead();
  if ((await within(FINAL_READ_MS, quiet)) === null)
    violate("unsettled", `the last read does not end: ${clients.pending.join(", ")}`);
}

/** Everything is written and replicated, so the disks must agree, regardless of what would survive a power loss. */
async function compare(cluster: Cluster, violate: (rule: string, text: string) => void): Promise<void> {
  await Promise.all(cluster.nodes.map((node) => node.kill()));
  const disks = new Map(cluster.nodes.map(({ id, dataDirectory }) => [id, dataDirectory]));
  const { compared, differences } = compareReplicas(
    disks,
    TOPICS.flatMap(({ name, partitions }) => Array.from({ length: partitions }, (_, i) => `${name}-${i}`)),
    () => cluster.options.bucket !== undefined,
  );
  const expected = TOPICS.reduce((sum, { partitions, replicas }) => sum + partitions * replicas, 0);
  if (compared < expected) violate("replicas", `only ${compared} replicas are on the disks, of ${expected}`);
  for (const text of differences.slice(0, 5)) violate("replicas", text);
}

/** Writes the history next to the disk images and the nodes' logs. */
async function writeHistory(clients: Clients, folder: string): Promise<void> {
  const file = createWriteStream(join(folder, "history.ndjson"));
  for (const line of clients.oracle.history.lines()) if (!file.write(`${line}\n`)) await once(file, "drain");
  await new Promise<void>((resolve) => void file.end(resolve));
}

/** Tracks the time of the last acknowledgement, and the longest gap between acknowledgements. */
class Acknowledgements {
  count = 0;
  longestMs = 0;
  #lastMs = 0;
  #stopped = false;

  constructor(
    readonly clients: Clients,
    readonly nowMs: () => number,
  ) {}

  get silentMs(): number {
    return this.nowMs() - this.#lastMs;
  }

  look(): void {
    const { all } = this.clients.counts.acknowledged;
    if (all !== this.count) {
      this.count = all;
      this.#lastMs = this.nowMs();
    } else if (!this.#stopped) this.longestMs = Math.max(this.longestMs, this.silentMs);
  }

  stop(): void {
    this.#stopped = true;
  }
}
