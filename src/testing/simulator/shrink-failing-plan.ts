/**
 * Minimizes a failing plan: removes whatever is not needed to violate the same rule, until nothing more can go or the
 * limit of reruns is reached. Delta debugging (Zeller and Hildebrandt, 2002) over faults, then clients, topics and
 * settings; phases are shortened to the violation.
 */
import type { Plan, TopicPlan } from "./plan/plan-schema.js";

const RERUNS_MAX = 200;

/** Runs a plan. @returns the rule that it violates; null if none */
export type PlanChecker = (plan: Plan) => Promise<{ readonly rule: string; readonly atMs: number } | null>;

interface Step {
  readonly reruns: number;
  readonly faults: number;
  readonly clients: number;
}

/** @returns the smallest plan found */
export async function shrink(
  plan: Plan,
  violation: { readonly rule: string; readonly atMs: number },
  check: PlanChecker,
  onStep: (step: Step) => void,
): Promise<Plan> {
  return new Shrinking(plan, violation, check, onStep).run();
}

class Shrinking {
  #plan: Plan;
  #atMs: number;
  #reruns = 0;

  constructor(
    plan: Plan,
    readonly violation: { readonly rule: string; readonly atMs: number },
    readonly check: PlanChecker,
    readonly onStep: (step: Step) => void,
  ) {
    this.#plan = plan;
    this.#atMs = violation.atMs;
  }

  async run(): Promise<Plan> {
    for (let shrunk = true; shrunk && !this.#isSpent;) {
      shrunk = false;
      shrunk = (await this.#cutTime()) || shrunk;
      shrunk = (await this.#fewer("faults")) || shrunk;
      shrunk = (await this.#fewer("clients")) || shrunk;
      shrunk = (await this.#simplerTopics()) || shrunk;
      shrunk = (await this.#fasterHardware()) || shrunk;
      shrunk = (await this.#moreMemory()) || shrunk;
      shrunk = (await this.#gentlerFaults()) || shrunk;
    }
    return this.#plan;
  }

  get #isSpent(): boolean {
    return this.#reruns >= RERUNS_MAX;
  }

  /** Keeps the plan if it still violates the same rule. */
  async #try(plan: Plan): Promise<boolean> {
    if (this.#isSpent) return false;
    this.#reruns++;
    const found = await this.check(plan);
    const same = found !== null && found.rule === this.violation.rule;
    if (same) {
      this.#plan = plan;
      this.#atMs = found.atMs;
    }
    const { faults, clients } = this.#plan;
    this.onStep({ reruns: this.#reruns, faults: faults.length, clients: clients.length });
    return same;
  }

  /** Removes everything that starts after the violation. */
  async #cutTime(): Promise<boolean> {
    const { phases, faults } = this.#plan;
    if (this.#atMs >= phases.faultsMs)
      return (phases.coreMs > 0 && (await this.#try({ ...this.#plan, phases: { ...phases, coreMs: 0 } }))) || false;
    const faultsMs = Math.ceil(this.#atMs) + 1;
    if (faultsMs >= phases.faultsMs && phases.coreMs === 0) return false;
    return this.#try({
      ...this.#plan,
      phases: { ...phases, faultsMs: Math.min(faultsMs, phases.faultsMs), coreMs: 0 },
      faults: faults.filter((fault) => fault.atMs < faultsMs),
    });
  }

  /** ddmin: removes ever smaller pieces. */
  async #fewer(what: "faults" | "clients"): Promise<boolean> {
    let shrunk = false;
    for (let pieces = 2; this.#plan[what].length > 0;) {
      const { length } = this.#plan[what];
      const size = Math.ceil(length / pieces);
      let dropped = false;
      for (let from = 0; from < this.#plan[what].length && !this.#isSpent;) {
        const items: readonly unknown[] = this.#plan[what];
        const rest = [...items.slice(0, from), ...items.slice(from + size)];
        if (await this.#try({ ...this.#plan, [what]: rest }))
          dropped = true; // the next piece is at `from` now
        else from += size;
      }
      shrunk ||= dropped;
      if (this.#isSpent || (size === 1 && !dropped)) break;
      pieces = dropped ? Math.max(2, Math.min(pieces, this.#plan[what].length)) : pieces * 2;
    }
    return shrunk;
  }

  async #simplerTopics(): Promise<boolean> {
    const { topics } = this.#plan;
    const unused = await this.#each(topics, ({ name }, plan) => {
      const isUsed = plan.clients.some(
        (client) =>
          ("topic" in client && client.topic === name) ||
          (client.kind === "copy" && [client.from, client.to].includes(name)) ||
          (client.kind === "bank" && client.table?.topic === name) ||
          ("deadLetters" in client && client.deadLetters?.topic === name) ||
          ("topics" in client && client.topics.some((one) => (typeof one === "string" ? one : one.name) === name)),
      );
      return isUsed ? null : { ...plan, topics: plan.topics.filter((topic) => topic.name !== name) };
    });
    const simpler = (name: string, plan: Plan, change: Partial<TopicPlan>): Plan => ({
      ...plan,
      topics: plan.topics.map((topic) => (topic.name === name ? { ...topic, ...change } : topic)),
    });
    const fewer = await this.#each(this.#plan.topics, ({ name, partitions }, plan) =>
      partitions === 1 ? null : simpler(name, plan, { partitions: 1 }),
    );
    const settings = await this.#each(Object.keys(this.#plan.settings), (name, plan) => {
      const { [name]: _, ...others } = plan.settings;
      return { ...plan, settings: others };
    });
    const configs = await this.#each(this.#plan.topics, ({ name, configs }, plan) =>
      Object.keys(configs).length === 0 ? null : simpler(name, plan, { configs: {} }),
    );
    return unused || fewer || settings || configs;
  }

  #moreMemory(): Promise<boolean> {
    return this.#each(Object.keys(this.#plan.memory?.shares ?? {}), (name, plan) => {
      if (plan.memory === undefined) return plan;
      const { [name]: _, ...shares } = plan.memory.shares;
      return { ...plan, memory: { ...plan.memory, shares } };
    });
  }

  #fasterHardware(): Promise<boolean> {
    return this.#each(this.#plan.hardware ?? [], (slow, plan) => ({
      ...plan,
      hardware: (plan.hardware ?? []).filter((one) => one !== slow),
    }));
  }

  /** Removes one of a fault's nodes. */
  async #gentlerFaults(): Promise<boolean> {
    let shrunk = false;
    for (const [i, fault] of this.#plan.faults.entries()) {
      if (!["kill", "power-loss", "freeze"].includes(fault.kind) || fault.nodes.length === 1) continue;
      for (const id of fault.nodes) {
        const gentler = { ...fault, nodes: fault.nodes.filter((one) => one !== id) };
        if (!(await this.#try({ ...this.#plan, faults: this.#plan.faults.with(i, gentler) }))) continue;
        shrunk = true;
        break;
      }
    }
    return shrunk;
  }

  /** For each item, tries the simplified plan that `simpler` returns. */
  async #each<T>(items: readonly T[], simpler: (item: T, plan: Plan) => Plan | null): Promise<boolean> {
    let shrunk = false;
    for (const item of items) {
      const plan = simpler(item, this.#plan);
      if (plan !== null && (await this.#try(plan))) shrunk = true;
    }
    return shrunk;
  }
}
