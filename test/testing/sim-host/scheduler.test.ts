/** Virtual time: order, busy and frozen threads, drift and jumps. */
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { EventQueue } from "../../../src/testing/sim-host/event-queue.js";
import { SeededRandom } from "../../../src/testing/sim-host/seeded-random.js";
import { Simulation } from "../../../src/testing/sim-host/simulation.js";

function one(seed = 1) {
  const sim = new Simulation({ seed });
  const machine = sim.machine("n1");
  const process = machine.start();
  return { sim, machine, process, world: process.world({ role: "broker" }) };
}

test("events are dequeued by time and then by scheduling order, regardless of other operations", async () => {
  await fc.assert(
    fc.property(
      fc.array(fc.option(fc.integer({ min: 0, max: 20 }), { nil: "pop" as const }), { maxLength: 200 }),
      (acts) => {
        const queue = new EventQueue<{ readonly atMs: number; readonly order: number }>();
        let model: { readonly atMs: number; readonly order: number }[] = [];
        for (const [order, atMs] of acts.entries()) {
          if (atMs === "pop") expect(queue.pop()).toBe(model.shift());
          else {
            const event = { atMs, order };
            queue.push(event);
            model = [...model, event].sort((a, b) => a.atMs - b.atMs || a.order - b.order);
          }
          expect(queue.peek()).toBe(model[0]);
          expect(queue.size).toBe(model.length);
        }
      },
    ),
  );
});

describe("threads", () => {
  test("a busy thread delays its own events in order, and no other thread's events", async () => {
    const { sim, machine, process, world } = one();
    const controller = process.world({ role: "controller" });
    const seen: string[] = [];
    const at = () => Math.round(sim.nowMs);
    for (const ms of [10, 20, 30, 2000]) world.clock.after(ms, () => seen.push(`broker ${ms} at ${at()}`));
    controller.clock.after(20, () => seen.push(`controller 20 at ${at()}`));
    sim.at(15, () => machine.busy(1000, "broker"));
    await sim.run(3000);
    expect(seen).toEqual([
      "broker 10 at 10",
      "controller 20 at 20",
      "broker 20 at 1015",
      "broker 30 at 1015",
      "broker 2000 at 2000",
    ]);
  });

  test("an event that is due as a thread becomes free runs after the events that were waiting", async () => {
    const { sim, machine, world } = one();
    const { thread } = world.life;
    const seen: number[] = [];
    for (const ms of [1015, 30, 20]) sim.scheduler.at(ms, thread, () => seen.push(ms));
    sim.at(15, () => machine.busy(1000));
    await sim.run(2000);
    expect(seen).toEqual([20, 30, 1015]);
  });

  test("the clock advances within a slow handler, and the events that it schedules run after it", async () => {
    const { sim, machine, world } = one();
    machine.disk.fault({ callMs: 500 });
    const file = world.disk.open("f", { create: true });
    const seen: number[] = [];
    world.clock.after(1000, () => {
      const before = world.clock.nowMs();
      file.writeAt(0, [new Uint8Array(10)]);
      const took = world.clock.nowMs() - before;
      expect(took).toBeGreaterThan(100);
      world.clock.after(5, () => seen.push(sim.nowMs - 1000 - took));
    });
    await sim.run(60_000);
    expect(seen[0]).toBeGreaterThanOrEqual(5);
    expect(sim.effects.get("call-slow")).toBeGreaterThan(0);
  });

  test("a frozen machine runs nothing, and then runs its missed events late and in order", async () => {
    const { sim, machine, world } = one();
    const seen: string[] = [];
    for (const ms of [10, 20, 5000]) world.clock.after(ms, () => seen.push(`${ms} at ${Math.round(sim.nowMs)}`));
    sim.at(5, () => machine.freeze());
    sim.at(1000, () => machine.resume());
    await sim.run(900);
    expect(seen).toEqual([]);
    await sim.run(6000);
    expect(seen).toEqual(["10 at 1000", "20 at 1000", "5000 at 5000"]);
  });

  test("the successor of a process that was killed while frozen runs normally", async () => {
    const { sim, machine } = one();
    machine.freeze();
    machine.crash();
    const next = machine.start().world({ role: "broker" });
    let fired = false;
    next.clock.after(10, () => (fired = true));
    await sim.run(100);
    expect(fired).toBe(true);
  });

  /** Removes Vitest's unhandledRejection listener during `run`, because it would fail this file. */
  async function unheard(run: () => Promise<unknown>): Promise<void> {
    const listeners = globalThis.process.listeners("unhandledRejection");
    globalThis.process.removeAllListeners("unhandledRejection");
    try {
      await run();
    } finally {
      for (const listener of listeners) globalThis.process.on("unhandledRejection", listener);
    }
  }

  test("an unhandled rejection ends only the node whose event caused it", async () => {
    const { sim, process, world } = one();
    const other = sim.machine("n2").start().world({ role: "broker" });
    const seen: unknown[] = [];
    world.clock.after(5, () => void Promise.reject(new Error("nobody's")));
    world.clock.after(50, () => seen.push("too late"));
    await unheard(() => sim.run(100));
    expect([world.halted, process.ended, other.halted, seen]).toEqual([true, true, false, []]);
    expect(sim.halts[0]).toMatchObject({ machine: "n1", role: "broker", reason: "unhandled rejection" });
  });

  test("a rejection left by code that was killed during its event has no further effect", async () => {
    const { sim, machine, process, world } = one();
    const killed = () =>
      new Promise<void>((resolve) => {
        machine.crash();
        world.clock.after(1, resolve); // throws because the process has halted
      });
    world.clock.after(5, () => void killed());
    await unheard(() => sim.run(100));
    expect([process.ended, sim.nowMs, sim.halts.map((halt) => halt.cause)]).toEqual([true, 100, [undefined]]);
  });
});

describe("clocks", () => {
  test("no timer fires early by its own clock, however the drift changes", async () => {
    await fc.assert(
      fc.property(
        fc.array(fc.record({ delayMs: fc.double({ min: 0, max: 5000, noNaN: true }), atMs: fc.nat(5000) }), {
          maxLength: 20,
        }),
        fc.array(fc.record({ rate: fc.double({ min: 0.9, max: 1.1, noNaN: true }), atMs: fc.nat(8000) }), {
          maxLength: 5,
        }),
        async (timers, drifts) => {
          const { sim, machine, world } = one();
          let fired = 0;
          let lastDeadlineMs = 0;
          for (const { delayMs, atMs } of timers) {
            sim.at(atMs, () => {
              const deadlineMs = world.clock.nowMs() + delayMs;
              world.clock.after(delayMs, () => {
                fired++;
                const nowMs = world.clock.nowMs();
                expect(nowMs).toBeGreaterThanOrEqual(deadlineMs);
                expect(nowMs - deadlineMs).toBeLessThan(0.001);
                expect(deadlineMs).toBeGreaterThanOrEqual(lastDeadlineMs - 0.001);
                lastDeadlineMs = deadlineMs;
              });
            });
          }
          for (const { rate, atMs } of drifts) sim.at(atMs, () => machine.drift(rate));
          await sim.run(20_000);
          expect(sim.halts.map((halt) => halt.cause)).toEqual([]);
          expect(fired).toBe(timers.length);
          expect(world.inspect().timers).toBe(0);
        },
      ),
      { numRuns: 60 },
    );
  });

  test("repeatedly waiting for the remaining time terminates despite rounding", async () => {
    for (let seed = 1; seed <= 40; seed++) {
      const sim = new Simulation({ seed });
      const machine = sim.machine("n1");
      const { clock } = machine.start().world({ role: "test" });
      machine.drift(1 + seed / 1_000);
      let ended = 0;
      for (let i = 0; i < 100; i++) {
        sim.at(i * 7.3, () => {
          const sinceMs = clock.nowMs();
          const look = () =>
            clock.nowMs() - sinceMs < 3_000 ? void clock.after(sinceMs + 3_000 - clock.nowMs(), look) : void ended++;
          sim.at(sim.nowMs + i, look);
        });
      }
      await sim.run(10_000, { maxEvents: 5_000 });
      expect(ended).toBe(100);
    }
  });

  test("wall time jumps independently of monotonic time, and drifts with it", async () => {
    const { sim, machine, world } = one();
    const [wallMs, nowMs] = [world.clock.wallMs(), world.clock.nowMs()];
    machine.jumpWall(-3_600_000);
    expect([world.clock.wallMs() - wallMs, world.clock.nowMs() - nowMs]).toEqual([-3_600_000, 0]);
    machine.jumpWall(3_600_000);
    machine.drift(1.05);
    expect(Math.abs(world.clock.wallMs() - wallMs)).toBeLessThanOrEqual(1);
    await sim.run(10_000);
    expect(world.clock.nowMs() - nowMs).toBeCloseTo(10_500, 3);
    expect(Math.abs(world.clock.wallMs() - wallMs - 10_500)).toBeLessThanOrEqual(1);
  });
});

describe("runs", () => {
  test("a run ends at its deadline or its condition, or fails at its event limit", async () => {
    const { sim, world } = one();
    let count = 0;
    const again = () => {
      count++;
      world.clock.after(1, again);
    };
    again();
    expect(await sim.run(100)).toBe("time");
    expect([count, sim.nowMs]).toEqual([101, 100]);
    expect(await sim.run(1000, { stopWhen: () => count === 150 })).toBe("stopped");
    expect(count).toBe(150);
    await expect(sim.run(1e9, { maxEvents: 500 })).rejects.toThrow("more than 500 events");
  });

  test("the check after each event sees all of the event's effects, and may end the run", async () => {
    const { sim, world } = one();
    let settled = 0;
    let begun = 0;
    for (let i = 0; i < 20; i++) {
      world.clock.after(i, () => {
        begun++;
        const chain = async () => {
          for (let hop = 0; hop < 50; hop++) await Promise.resolve();
          settled++;
        };
        void chain();
      });
    }
    sim.afterEvent = () => {
      expect(settled).toBe(begun);
      if (settled === 15) throw new Error("an invariant");
    };
    await expect(sim.run(100)).rejects.toThrow("an invariant");
    expect(begun).toBe(15);
  });
});

describe("random numbers", () => {
  test("a fork depends only on its name and the seed, not on earlier draws", () => {
    const [a, b] = [SeededRandom.from(5), SeededRandom.from(5)];
    for (let i = 0; i < 10; i++) a.next();
    a.fork("other").next();
    const draws = (seeded: SeededRandom) => Array.from({ length: 8 }, () => seeded.next());
    expect(draws(a.fork("x"))).toEqual(draws(b.fork("x")));
    expect(draws(b.fork("x"))).not.toEqual(draws(b.fork("y")));
    expect(draws(SeededRandom.from(5))).not.toEqual(draws(SeededRandom.from(6)));
    expect(draws(b.fork("x").fork("y"))).not.toEqual(draws(b.fork("y").fork("x")));
  });

  test("draws are uniform, and latencies cluster around their typical value", () => {
    const seeded = SeededRandom.from("spread");
    const counts = new Array<number>(16).fill(0);
    for (let i = 0; i < 16_000; i++) {
      const at = seeded.below(16);
      counts[at] = (counts[at] ?? 0) + 1;
    }
    for (const count of counts) expect(Math.abs(count - 1000)).toBeLessThan(150);
    const latencies = Array.from({ length: 10_000 }, () => seeded.around(1)).sort((a, b) => a - b);
    expect(latencies[5000]).toBeGreaterThan(0.5);
    expect(latencies[5000]).toBeLessThan(1.5);
    expect(latencies.at(-1)).toBeLessThanOrEqual(20);
    expect(latencies.at(-100)).toBeGreaterThan(2);
  });
});
