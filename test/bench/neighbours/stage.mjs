/** A cluster with its ordinary clients, on which the loads run one after another. */
import { execFileSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { MIB, sum, until } from "../aged/client.mjs";
import { Cluster } from "../aged/cluster.mjs";
import { Client, javaArguments, optionArguments } from "../comparison/client.mjs";
import { compilerThreads } from "../comparison/procfs.mjs";
import { sleep } from "../lib/processes.mjs";
import { makeBatch } from "../lib/raw-client.mjs";
import { startHeavy, writeBacklog } from "./heavy-client.mjs";
import { LARGE_RECORD_BYTES, TOPICS, WARM_UP } from "./loads.mjs";

const SETTINGS = { "message.max.bytes": 16e6 };
/** Kafka's default of 128 MiB, which it allocates at startup, would take half of the smaller heap. */
const kafkaSettings = (memoryMib) => ({ "log.cleaner.dedupe.buffer.size": (memoryMib * MIB) / 32 });
const BUILD_UP_MS = 2_000;
const RECOVERY_TIMEOUT_MS = 90_000;
/** The ordinary clients have recovered from a load when their p99 is below this. */
const RECOVERED_MS = 500;

export class Stage {
  /** Why a node has ended, or null. */
  crash = null;
  #cluster;
  #ordinary;
  #heavy = [];
  #isClosed = false;

  /** @param hasSlowDisk selects three nodes instead of one */
  async start({ kind, dist, hasSlowDisk, classPath, ...options }) {
    const cluster = (this.#cluster = await Cluster.make(hasSlowDisk ? 3 : 1, dist));
    await cluster.configure({ system: kind, retentionCheckMs: 300_000, reportsStretches: false, ...options });
    cluster.events.on("crash", (cause) => (this.crash ??= cause));
    const library = join(cluster.data, "slow-disk.so");
    if (hasSlowDisk) execFileSync("cc", ["-shared", "-fPIC", "-o", library, join(import.meta.dirname, "slow-disk.c")]);
    const launch = (id) => {
      if (hasSlowDisk) cluster.environment = { LD_PRELOAD: library, SLOW_DISK_FLAG: this.#slowDiskFlag(id) };
      return cluster.launch(id, { ...SETTINGS, ...(cluster.isKafka && kafkaSettings(options.memoryMib)) });
    };
    await Promise.all(cluster.ids.map(launch));

    const { client } = cluster;
    for (const [topic, partitions] of Object.entries(TOPICS)) {
      const leaders = await until(`topic ${topic}`, () => client.createTopic(topic, partitions, cluster.count));
      await client.untilServed(topic, leaders);
    }
    if (!hasSlowDisk) {
      await writeBacklog(client, "history");
      await client.sendToAll("scans", makeBatch(1, LARGE_RECORD_BYTES));
    }
    const connection = { bootstrap: cluster.brokers.join(), topic: "orders" };
    this.#assertOpen();
    this.#ordinary = new Client("java", javaArguments(classPath, "Neighbour", connection));
    await this.recover();
  }

  async warmUp(seconds) {
    const loads = this.#cluster.count === 1 ? WARM_UP : WARM_UP.slice(-1);
    for (const load of seconds > 0 ? loads : [])
      await this.run({ ...load, windows: [{ seconds: seconds / loads.length }] });
    await this.recover();
  }

  /** Waits until the previous load no longer affects the disk or the ordinary clients. */
  async recover() {
    execFileSync("sync", ["--file-system", this.#cluster.data]);
    const hasRecovered = async () => {
      this.#assertOpen();
      if (this.crash !== null) throw Object.assign(new Error(this.crash), { isFinal: true });
      const { failures, p99 } = await this.#measureOrdinary(1);
      return failures === 0 && p99 < RECOVERED_MS;
    };
    await until("the ordinary clients to be served", hasRecovered, { timeoutMs: RECOVERY_TIMEOUT_MS });
  }

  /** @returns a result for each window of the load */
  async run({ heavy, ordinary, windows, hasSlowDisk }) {
    const cluster = this.#cluster;
    const target = ({ isTls }) => (isTls ? { port: cluster.tlsPorts[0], ca: cluster.ca } : { port: cluster.ports[0] });
    this.#assertOpen();
    this.#heavy = heavy.map((options) => startHeavy({ ...options, ...target(options) }));
    try {
      await Promise.all(this.#heavy.map((one) => one.next()));
      if (heavy.length > 0) await sleep(BUILD_UP_MS);
      if (hasSlowDisk) writeFileSync(this.#slowDiskFlag(await this.#quorumFollower()), "");
      const results = [];
      for (const { suffix = "", seconds, ordinary: own } of windows)
        results.push({ suffix, ...(await this.#measure(heavy, seconds, { ...ordinary, ...own })) });
      return results;
    } finally {
      await this.#stopHeavy();
    }
  }

  async #measure(heavy, seconds, options) {
    const totals = () => Promise.all(this.#heavy.map((one) => one.ask("totals")));
    const [before, cpuBefore] = [await totals(), this.#cpuSeconds()];
    const ordinary = await this.#measureOrdinary(seconds, options);
    const [after, cpuAfter] = [await totals(), this.#cpuSeconds()];
    const achieved = heavy.map(({ unit, per, rampCount }, i) => ({
      unit,
      leavesState: rampCount !== undefined,
      value: (1000 * (per(after[i]) - per(before[i]))) / (after[i].atMs - before[i].atMs),
      total: after[i].completed,
      errors: after[i].errors,
      lastError: after[i].lastError,
    }));
    const jitPercent = (100 * Math.max(0, cpuAfter.jit - cpuBefore.jit)) / (cpuAfter.all - cpuBefore.all);
    return { ordinary, achieved, crash: this.crash, jitPercent: this.#cluster.isKafka ? jitPercent : NaN };
  }

  #measureOrdinary(seconds, options) {
    const window = { ms: Math.round(seconds * 1000), "first-topic": "signups", ...options };
    return this.#ordinary.ask(optionArguments(window).join(" "));
  }

  #cpuSeconds() {
    const cluster = this.#cluster;
    if (!cluster.ids.every((id) => cluster.isRunning(id))) return { all: NaN, jit: NaN };
    const threads = cluster.ids.flatMap((id) => compilerThreads(cluster.children.get(id).pid));
    return { all: cluster.cpuSeconds(), jit: sum(threads.map(([, seconds]) => seconds)) };
  }

  /** A slow disk on the active controller would make the result depend on the election. */
  async #quorumFollower() {
    const topics = [{ topicName: "__cluster_metadata", partitions: [{ partitionIndex: 0 }] }];
    const { leaderId } = (await this.#cluster.client.askAny("describeQuorum", { topics })).topics[0].partitions[0];
    return this.#cluster.ids.findLast((id) => id !== leaderId);
  }

  #slowDiskFlag(id) {
    return join(this.#cluster.data, `slow-${id}`);
  }

  #stopHeavy() {
    return Promise.all(this.#heavy.splice(0).map((one) => one.kill()));
  }

  #assertOpen() {
    if (this.#isClosed) throw Object.assign(new Error("the cluster is closed"), { isFinal: true });
  }

  async close() {
    this.#isClosed = true;
    await Promise.all([this.#stopHeavy(), this.#ordinary?.kill()]);
    await this.#cluster?.end();
  }
}
