/** One scenario on one system. The context owns the clusters that the scenario uses. */
import { Cluster } from "./cluster.mjs";

const PROGRESS_TIMEOUT_MS = 600_000;

export class Context {
  #clusters = [];
  #emit;
  #watchdog;
  #isClosed = false;
  #aborted = new Promise((_, reject) => (this.abort = reject));

  constructor(plan, system, emit) {
    this.plan = plan;
    this.system = system;
    this.#emit = emit;
  }

  /** Runs a scenario or one of its rounds, and returns its result. A failure is recorded, and closes the context. */
  async run(work) {
    if (this.#isClosed) return undefined;
    this.#watchdog = setTimeout(() => this.abort(new Error("no measurement for ten minutes")), PROGRESS_TIMEOUT_MS);
    try {
      return await Promise.race([work(this), this.#aborted]);
    } catch (error) {
      this.#emit({ case: "scenario", error });
      return await this.close();
    } finally {
      clearTimeout(this.#watchdog);
    }
  }

  get nodePids() {
    return this.#clusters.flatMap(({ nodes }) => [...(nodes?.children.values() ?? [])].map((child) => child.pid));
  }

  async close() {
    this.#isClosed = true; // An aborted scenario is still running, and must not start or record anything.
    for (const cluster of this.#clusters.splice(0))
      await cluster.close().catch((error) => this.#emit({ case: "cleanup", error }));
  }

  /** Chooses the value for a full run or for a quick one. */
  pick(full, quick) {
    return this.plan.quick ? quick : full;
  }

  /** Returns a cluster whose nodes are not started yet. See `Cluster.prepare` for the options. */
  async prepareCluster(options = {}) {
    if (this.#isClosed) throw new Error("the scenario has ended");
    const cluster = new Cluster(this.plan, this.system, this.abort);
    this.#clusters.push(cluster);
    await cluster.prepare(options);
    return cluster;
  }

  async startCluster(options) {
    const cluster = await this.prepareCluster(options);
    await cluster.start();
    return cluster;
  }

  /**
   * Measures a case if it is selected. A failure is recorded, and the scenario continues.
   * @param work returns a list of [metric, unit, value, samples]. Metrics with a null value are omitted.
   * @returns that list, unless the case was skipped or failed
   */
  async measure(name, work, { warmUp } = {}) {
    if (!this.plan.only.test(name)) return;
    try {
      const metrics = await work();
      if (this.#isClosed) throw new Error("the scenario has ended");
      this.#watchdog.refresh();
      for (const [metric, unit, value, samples] of metrics) {
        if (value === null) continue;
        if (!Number.isFinite(value)) throw new Error(`${metric} has no value`);
        this.#emit({ case: name, metric, unit, value, samples, ...(warmUp && { warmUp }) });
      }
      return metrics;
    } catch (error) {
      if (this.#isClosed) throw error;
      this.#emit({ case: name, error });
    }
  }
}
