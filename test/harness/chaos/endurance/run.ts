/**
 * One endurance run: constant load, a fault every few minutes, and samples of resource use. It ends with a power loss
 * of all nodes, a check of all retained records, and a restore into an empty cluster.
 */
import { appendFileSync } from "node:fs";
import { join } from "node:path";
import { sleep, within } from "../commands.js";
import { DamageTracker } from "../damage-tracker.js";
import { FaultRunner, type InjectedFault } from "../fault-runner.js";
import type { Fault, Scene } from "../faults/fault-injector.js";
import { losePower } from "../faults/power.js";
import { clock, injectedText, type LiveLine } from "../report.js";
import { errorsOf } from "../run.js";
import type { CpuReading } from "./cpu-usage.js";
import { Ledger } from "./ledger.js";
import { cpuReading, measure } from "./measure.js";
import { RegistryClient } from "./registry.js";
import type { EnduranceResult, HealedFault } from "./report.js";
import { DISK_REPLACEMENT, ENDURANCE_KINDS, leavesStaleLeader, NODE_IDS } from "./schedule.js";
import { RETENTION_MS } from "./settings.js";
import { Site, type SiteOptions } from "./site.js";
import { isRising, LEAST_TREND_RUN_MS, type Sample, trendsOf } from "./trends.js";
import { type Running, Workload } from "./workload.js";

export interface EnduranceOptions extends Omit<SiteOptions, "onFall" | "onError"> {
  readonly seed: string;
  readonly description: string;
  readonly forMs: number;
  readonly faults: readonly Fault[];
  readonly historyRecords: number;
  /** The class path of Kafka's Java client. */
  readonly jars: string;
  readonly live: LiveLine;
}

const SAMPLE_EVERY_MS = 10_000;
const SCHEMA_EVERY_MS = 3_000;
const BACKUP_EVERY_MS = 90_000;
const HEALTHY_MS = 90_000;
const REPLICATE_DISK_MS = 600_000;
/** Allows for the Java client's longest timeouts: 120 s for a send, and 60 s for a transaction. */
const CLIENTS_MS = 150_000;
/** The timeout for one step of the setup or of the final checks. */
const STEP_MS = 1_200_000;
const MOST_VIOLATIONS = 20;
/** Ledger counts that must increase after each fault. */
const ACTIVITIES = [
  ...["acked orders", "acked accounts", "acked jobs", "acked history", "read group orders", "read group invoices"],
  ...["transaction committed", "accepted jobs", "schemas", "cycled", "acked events", "read slow history"],
];
/** Ledger counts that must be non-zero for the run to be conclusive. */
const REQUIRED = [
  ...[...ACTIVITIES, "transaction aborted", "read replay history", "scans", "backups", "checked offsets"],
  ...["tiered replays", "acked uploads", "stalled history", "stalled events", "bucket reads"],
];

export class EnduranceRun {
  readonly #violations: EnduranceResult["violations"][number][] = [];
  readonly #samples: Sample[] = [];
  readonly #faults: HealedFault[] = [];
  readonly #ledger = new Ledger(
    (rule, text) => this.#violate(rule, text),
    () => this.#nowMs(),
    () => this.#calmSinceMs === Infinity && leavesStaleLeader(this.#latestKind),
  );
  #runner: FaultRunner | null = null;
  #cpu: CpuReading | null = null;
  #startMs = performance.now();
  #isLoaded = false;
  /** When the latest fault had healed; Infinity while one is active or healing. */
  #calmSinceMs = -Infinity;
  #latestKind = "";
  #isRestored = false;

  constructor(readonly options: EnduranceOptions) {}

  async run(): Promise<EnduranceResult> {
    const { seed, description, forMs } = this.options;
    const site = await Site.create({
      ...this.options,
      onError: (text) => this.#violate("harness", text),
      onFall: (node, how) => {
        if (this.#runner?.excuses(node.id) !== true)
          this.#violate("crash", `node ${node.id} ended (${how}): ${node.lines(node.lineCount - 6).join(" | ")}`);
      },
    });
    await this.#guard("step", this.#phases(site));
    await site.cluster.close();
    for (const [name, count] of Object.entries(site.bucket.counts))
      if (count > 0) this.#ledger.counts.set(`bucket ${name}`, count);
    const trends = forMs >= LEAST_TREND_RUN_MS && this.#violations.length === 0 ? trendsOf(this.#samples) : null;
    for (const trend of trends?.filter(isRising) ?? [])
      this.#violate("trend", `${trend.name} grew by ${trend.growth.toFixed(1)}, more than ${trend.allowed.toFixed(1)}`);
    return {
      ...{ seed, description, trends, faults: this.#faults, samples: this.#samples, isRestored: this.#isRestored },
      counts: Object.fromEntries(this.#ledger.counts),
      errors: errorsOf(site.cluster),
      violations: this.#violations,
      invalid: this.#violations.length > 0 ? [] : this.#untested(),
    };
  }

  async #phases(site: Site): Promise<void> {
    const { jars, historyRecords, live } = this.options;
    const workload = new Workload(jars, site.secrets, (line) => this.#ledger.take(line));
    const registry = new RegistryClient(Site.hosts, site.secrets, this.#ledger);
    await this.#step("starting the cluster", () => workload.compile().then(() => site.start()));
    await this.#step("writing a year of old records", () => workload.start("prepare", historyRecords).ended);
    await this.#step("making the first backup", () => this.#backUp(site));

    this.#startMs = performance.now();
    live.say("the load has started");
    const clients = workload.start("run", historyRecords);
    const ended = this.#guard("clients", clients.ended);
    await this.#load(site, registry);
    if (this.#violations.length === 0) await this.#step("waiting for the consumers", () => this.#drain(clients));
    if (this.#violations.length > 0) return;
    clients.stop();
    await this.#step("stopping the clients", () => ended);
    await this.#verifyAndRestore(site, workload, registry);
  }

  async #load(site: Site, registry: RegistryClient): Promise<void> {
    this.#isLoaded = true;
    const loops = [
      this.#every(SAMPLE_EVERY_MS, "harness", () => this.#sample(site)),
      this.#every(SCHEMA_EVERY_MS, "registry", () => registry.step()),
      this.#every(BACKUP_EVERY_MS, "backup", () => this.#scheduledBackup(site)),
    ];
    const scene = { cluster: site.cluster, damage: new DamageTracker(site.cluster) };
    for (const fault of this.options.faults) if (await this.#until(fault.atMs)) await this.#injectAndHeal(scene, fault);
    await this.#until(this.options.forMs);
    this.#isLoaded = false;
    if (this.#violations.length === 0) await this.#step("stopping the load", () => Promise.all(loops));
  }

  async #injectAndHeal(scene: Scene, fault: Fault): Promise<void> {
    const beganMs = this.#nowMs();
    this.#calmSinceMs = Infinity;
    this.#latestKind = fault.kind;
    const injected: InjectedFault[] = [];
    this.#runner = new FaultRunner({
      ...{ scene, kinds: ENDURANCE_KINDS, endMs: Infinity, nowMs: () => this.#nowMs() },
      violate: (rule, text) => this.#violate(rule, text),
      onInjected: (one) => injected.push(one),
    });
    await this.#runner.run({ faults: [fault] });
    const counts = new Map(this.#ledger.counts);
    const limitMs = fault.kind === DISK_REPLACEMENT ? REPLICATE_DISK_MS : HEALTHY_MS;
    const healthy = await scene.cluster.recovers(limitMs);
    if (typeof healthy === "string") this.#violate("recovery", `${limitMs / 1_000} s after ${fault.kind}: ${healthy}`);
    const stalled = () => ACTIVITIES.filter((name) => this.#ledger.counts.get(name) === counts.get(name));
    // A violation stops the registry's client, which must not be reported as a stall.
    if (
      (await within(CLIENTS_MS, () => (stalled().length === 0 || this.#violations.length > 0 ? true : null))) === null
    )
      this.#violate("recovery", `no progress since ${fault.kind} ended: ${stalled().join(", ")}`);
    this.#runner = null;
    this.#calmSinceMs = this.#nowMs();

    const { kind, nodes } = fault;
    const healthyAfterMs = typeof healthy === "number" ? healthy : null;
    const effect = injected[0]?.seen ?? null;
    this.#faults.push({ kind, nodes, beganMs, endedMs: this.#calmSinceMs, healthyAfterMs, effect });
    const healed = healthyAfterMs === null ? "" : `; healthy after ${(healthyAfterMs / 1_000).toFixed(1)} s`;
    for (const one of injected) this.options.live.say(injectedText(one) + healed);
  }

  async #sample(site: Site): Promise<void> {
    const atMs = this.#nowMs();
    const cpu = cpuReading(site, this.#ledger);
    const values = await measure(site, this.#ledger, [this.#cpu ?? cpu, cpu]);
    this.#cpu = cpu;
    const sample = { atMs: Math.round(atMs), isDisturbed: this.#calmSinceMs > atMs - SAMPLE_EVERY_MS, values };
    this.#samples.push(sample);
    appendFileSync(join(this.options.folder, "samples.ndjson"), `${JSON.stringify(sample)}\n`);
    const orders = (this.#ledger.counts.get("acked orders") ?? 0).toLocaleString("en");
    const memory = NODE_IDS.map((id) => Math.round(values[`memory node ${id}`] ?? 0)).join(", ");
    this.options.live.show(`${clock(atMs)}  ${orders} orders, p99 ${values["latency p99"] ?? "-"} ms, ${memory} MiB`);
  }

  #backUp(site: Site, ...flags: readonly string[]): Promise<void> {
    return site.kontiki("backup", "create", "--to", join(this.options.folder, "backups"), "--keep", "3", ...flags);
  }

  /** A backup may fail only if it overlaps with a fault. */
  async #scheduledBackup(site: Site): Promise<void> {
    const beganMs = this.#nowMs();
    try {
      await this.#backUp(site);
      this.#ledger.count("backups");
    } catch (error) {
      if (this.#calmSinceMs < beganMs) throw error;
      this.#ledger.count("error backup during a fault");
    }
  }

  async #drain(clients: Running): Promise<void> {
    clients.stopProducers();
    const missing = () => (this.#ledger.counts.has("stopped") ? this.#ledger.unconsumed() : "a producer has not ended");
    if ((await within(CLIENTS_MS, () => (missing() === null ? true : null), 1_000)) === null)
      this.#violate("lost", missing() ?? "");
  }

  async #verifyAndRestore(site: Site, workload: Workload, registry: RegistryClient): Promise<void> {
    const { cluster } = site;
    const retainedSinceMs = await this.#step("cutting the power of all nodes", async () => {
      site.useDefaultPeriods();
      const fault = { kind: "power-loss-all", atMs: 0, forMs: 0, nodes: NODE_IDS, with: {} };
      const sinceMs = this.#nowMs() - RETENTION_MS + 5_000; // the margin covers the time until the nodes are stopped
      await losePower({ cluster, damage: new DamageTracker(cluster) }, fault);
      return sinceMs;
    });
    const dump = async () => {
      const healthy = await cluster.recovers(HEALTHY_MS);
      if (typeof healthy === "string") throw new Error(healthy);
      const scans = this.#ledger.counts.get("scans");
      this.#ledger.beginDump();
      await workload.start("dump", 0).ended;
      this.#ledger.checkDump(retainedSinceMs);
      if (this.#ledger.counts.get("scans") === scans) throw new Error("the scan of the compacted topic took too long");
      await registry.verifyAll();
      return new Map(this.#ledger.state);
    };
    const before = await this.#step("reading all records", dump);
    await this.#step("making the last backup", () => this.#backUp(site, "--verify"));
    for (const text of await this.#step("comparing the replicas", () => site.compareReplicas()))
      this.#violate("replicas", text);
    if (this.#violations.length > 0) return; // keep the evidence on the disks
    await this.#step("replacing all disks", () => site.replaceAllDisks());
    await this.#step("restoring", () => site.kontiki("restore", "--from", join(this.options.folder, "backups")));
    const after = await this.#step("reading all restored records", dump);
    for (const name of new Set([...before.keys(), ...after.keys()]))
      if (before.get(name) !== after.get(name))
        this.#violate("restore", `${name} was ${before.get(name)}, and is restored as ${after.get(name)}`);
    await this.#step("checking the status", () => site.kontiki("status"));
    this.#isRestored = true;
  }

  #untested(): readonly string[] {
    const effective = this.#faults.filter(({ effect }) => effect !== null);
    return [
      ...REQUIRED.filter((name) => !this.#ledger.counts.has(name)).map((name) => `"${name}" never happened`),
      ...(effective.some(({ kind }) => kind === DISK_REPLACEMENT) ? [] : ["no disk was replaced"]),
      ...(effective.length >= 0.9 * this.options.faults.length ? [] : ["over a tenth of the faults had no effect"]),
    ];
  }

  async #step<T>(name: string, step: () => Promise<T>): Promise<T> {
    this.options.live.say(`${clock(this.#nowMs())}  ${name}`);
    let timer: NodeJS.Timeout | undefined;
    const timeout = new Promise<never>((_, reject) => {
      timer = setTimeout(() => reject(new Error(`not done after ${STEP_MS / 60_000} minutes`)), STEP_MS);
    });
    try {
      return await Promise.race([step(), timeout]);
    } catch (cause) {
      throw new Error(`${name}: ${cause instanceof Error ? cause.message : String(cause)}`, { cause });
    } finally {
      clearTimeout(timer);
    }
  }

  async #every(periodMs: number, rule: string, task: () => Promise<void>): Promise<void> {
    for (let dueMs = periodMs; await this.#until(dueMs); dueMs = Math.max(dueMs + periodMs, this.#nowMs()))
      await this.#guard(rule, task());
  }

  /** Returns false if the load ended first. */
  async #until(atMs: number): Promise<boolean> {
    const continues = () => this.#isLoaded && this.#violations.length === 0;
    while (continues() && this.#nowMs() < atMs) await sleep(100);
    return continues();
  }

  #guard(rule: string, work: Promise<void>): Promise<void> {
    return work.catch((error: unknown) => this.#violate(rule, error instanceof Error ? error.message : String(error)));
  }

  #violate(rule: string, text: string): void {
    if (this.#violations.length >= MOST_VIOLATIONS) return;
    this.#violations.push({ rule, atMs: this.#nowMs(), text });
    this.options.live.say(`VIOLATION ${rule}: ${text}`);
  }

  #nowMs(): number {
    return performance.now() - this.#startMs;
  }
}
