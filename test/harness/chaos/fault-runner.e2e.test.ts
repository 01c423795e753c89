import { expect, test } from "vitest";
import type { DamageTracker } from "./damage-tracker.js";
import type { Cluster } from "./cluster.js";
import { type InjectedFault, FaultRunner } from "./fault-runner.js";
import { type Fault, type FaultInjector, NoEffect } from "./faults/fault-injector.js";

const fault = (kind: string, nodes: readonly number[]): Fault => ({ kind, atMs: 0, forMs: 0, nodes, with: {} });

/** Defines fault kinds whose faults last until the test ends them. */
function setup() {
  const begun: string[] = [];
  const ends = new Map<string, () => void>();
  const make = (name: string, lane: FaultInjector["lane"]): FaultInjector => ({
    name,
    lane,
    needs: [],
    forMs: [0, 0],
    afterMs: 0,
    nodes: () => [],
    inject: async () => {
      begun.push(name);
      await new Promise<void>((resolve) => ends.set(name, resolve));
      if (name === "vain") throw new NoEffect("nobody was there");
      return "seen";
    },
  });
  const kinds = [make("a", "machines"), make("b", "links"), make("c", "damage"), make("vain", "links")];
  const injected: InjectedFault[] = [];
  const violations: string[] = [];
  // These stubs have only what the runner uses.
  const scene = {
    cluster: { node: () => ({ isReady: true }) } as unknown as Cluster,
    damage: { damaged: null } as unknown as DamageTracker,
  };
  const runner = new FaultRunner({
    scene,
    kinds,
    nowMs: () => 1,
    endMs: 1_000,
    onInjected: (one) => injected.push(one),
    violate: (rule) => violations.push(rule),
  });
  const settle = () => new Promise((resolve) => setTimeout(resolve, 20));
  return { begun, ends, injected, violations, runner, settle };
}

test("a node has one fault at a time, and faults on few nodes do not overtake one that waits for many", async () => {
  const { begun, ends, runner, settle } = setup();
  const over = runner.run({
    faults: [fault("a", [1]), fault("b", [1, 2, 3]), fault("c", [2])],
  });
  await settle();
  expect(begun).toEqual(["a"]);
  ends.get("a")?.();
  await settle();
  expect(begun).toEqual(["a", "b"]);
  ends.get("b")?.();
  await settle();
  expect(begun).toEqual(["a", "b", "c"]);
  ends.get("c")?.();
  await over;
});

test("a fault without effect is retried, then reported as ineffective, and is not a violation", async () => {
  const { begun, ends, injected, violations, runner, settle } = setup();
  const over = runner.run({ faults: [fault("vain", [1])] });
  for (let tries = 1; tries <= 3; tries++) {
    await settle();
    expect(begun).toHaveLength(tries);
    ends.get("vain")?.();
  }
  await over;
  expect(injected.map(({ seen, why }) => [seen, why])).toEqual([[null, "nobody was there"]]);
  expect(violations).toEqual([]);
});
