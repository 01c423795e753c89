/** Takeovers that are interrupted at a call to the World: any disk operation, message or timer. */
import { expect } from "vitest";
import { onStage, type Shape, type TakeoverStage } from "./takeover-stage.js";

export interface Crash {
  readonly node: number;
  /** Counted from the start of the process. */
  readonly call: number;
  readonly how: "kill" | "power";
}

/** How many calls each node makes in a takeover without a crash. */
export async function countCalls(shape: Shape, seed: number): Promise<ReadonlyMap<number, number>> {
  const counts = new Map<number, number>();
  const play = async (stage: TakeoverStage) => {
    const runs = new Map(stage.ids.map((id) => [id, stage.run(id)]));
    await stage.results(...runs.values());
    for (const [id, { world }] of runs) counts.set(id, world.life.calls);
  };
  await onStage(shape, play, seed);
  return counts;
}

/**
 * Each node behaves like a container: it runs the takeover until it succeeds, and then starts. A node's crashes are
 * applied to its successive runs. It loses power once more between the takeover and the start.
 */
export function survive(shape: Shape, crashes: readonly Crash[], seed: number): Promise<void> {
  const live = async (stage: TakeoverStage, id: number) => {
    const machine = stage.machine(id);
    const due = crashes.filter(({ node }) => node === id);
    for (let result = null; result === null;) {
      const run = stage.run(id);
      const crash = due.shift();
      if (crash !== undefined) machine.crashAfter(crash.call, run.world, crash.how);
      [result] = await stage.results(run);
      expect([null, "taken-over", "already"], run.said).toContain(result);
    }
    machine.powerLoss();
    stage.start(id);
  };
  const play = async (stage: TakeoverStage) => {
    await Promise.all(stage.ids.map((id) => live(stage, id)));
    await stage.expectServed();
  };
  return onStage(shape, play, seed).catch((error: unknown) => {
    throw new Error(`seed ${seed} with ${JSON.stringify(crashes)}`, { cause: error });
  });
}

/** Injects a kill and a power loss at every call of these nodes, or at `some` evenly spread calls. */
export async function surviveEach(shape: Shape, nodes: readonly number[], some = Infinity): Promise<void> {
  const counts = await countCalls(shape, 1);
  for (const node of nodes) {
    const calls = counts.get(node) ?? 0;
    expect(calls).toBeGreaterThan(100);
    const step = Math.max(1, Math.floor(calls / some));
    for (let call = calls; call > 0; call -= step)
      for (const how of ["kill", "power"] as const) await survive(shape, [{ node, call, how }], 1);
  }
}
