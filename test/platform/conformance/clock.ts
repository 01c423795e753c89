import { describe, expect, test } from "vitest";
import { Halted } from "../../../src/platform/world/halt-guard.js";
import { expectNeverSettled, later, type MakeWorldFactory, within } from "./world-factory.js";

export function describeClock(name: string, make: MakeWorldFactory): void {
  describe(`Clock: ${name}`, () => {
    test("timers fire in order of deadline, then of creation, and never early", () =>
      within(make, async (worlds) => {
        const { clock } = await worlds.world();
        const delays = [7, 0, 3.5, 3.25, 3, 3, 150, 0.5, 0, 7];
        const fired: { readonly at: number; readonly i: number }[] = [];
        const startMs = clock.nowMs();
        const latest = later();
        delays.forEach((delayMs, i) =>
          clock.after(delayMs, () => {
            fired.push({ at: clock.nowMs(), i });
            if (fired.length === delays.length) latest.resolve();
          }),
        );
        // Creating timers takes time, so only clearly different delays are guaranteed to fire in deadline order.
        await latest.promise;
        for (const { at, i } of fired) expect(at - startMs).toBeGreaterThanOrEqual(delays[i] ?? 0);
        const order = fired.map(({ i }) => i);
        expect(order.indexOf(4)).toBeLessThan(order.indexOf(5)); // Timers with equal delays fire in creation order.
        expect(order.indexOf(1)).toBeLessThan(order.indexOf(8));
        expect(order.indexOf(0)).toBeLessThan(order.indexOf(9));
        expect(order.at(-1)).toBe(6);
      }));

    test("a timer that is created later but due earlier fires first", () =>
      within(make, async (worlds) => {
        const { clock } = await worlds.world();
        const order: string[] = [];
        const done = later();
        clock.after(30, () => {
          order.push("long");
          done.resolve();
        });
        clock.after(2, () => order.push("short"));
        await done.promise;
        expect(order).toEqual(["short", "long"]);
      }));

    test("promises that one timer resolves continue before the next due timer fires", () =>
      within(make, async (worlds) => {
        const { clock } = await worlds.world();
        const order: string[] = [];
        const done = later();
        clock.after(1, () => {
          order.push("first");
          const chain = async () => {
            for (let i = 0; i < 5; i++) await Promise.resolve();
            order.push("its chain");
          };
          void chain();
        });
        clock.after(1, () => {
          order.push("second");
          done.resolve();
        });
        await done.promise;
        expect(order).toEqual(["first", "its chain", "second"]);
      }));

    test("a cancelled timer does not fire, even when it is due together with the one that cancels it", () =>
      within(make, async (worlds) => {
        const { clock } = await worlds.world();
        const fired: number[] = [];
        const timers = Array.from({ length: 5000 }, (_, i) => clock.after(i % 3, () => fired.push(i)));
        const extra = clock.after(4, () => fired.push(-2));
        clock.after(4, () => extra.cancel()); // This cancellation is too late: `extra` has just fired.
        const victim = { cancel: () => undefined as void };
        clock.after(4, () => victim.cancel());
        victim.cancel = clock.after(4, () => fired.push(-1)).cancel;
        timers.forEach((timer, i) => {
          if (i % 100 !== 0) timer.cancel();
        });
        await clock.sleep(10);
        timers[0]?.cancel(); // Cancelling a timer that has fired has no effect.
        expect(fired.sort((a, b) => a - b)).toEqual([-2, ...Array.from({ length: 50 }, (_, i) => i * 100)]);
      }));

    test("soon runs after the event and its promises, in order of calls", () =>
      within(make, async (worlds) => {
        const { clock } = await worlds.world();
        const order: string[] = [];
        const done = later();
        clock.soon(() => order.push("soon 1"));
        clock.soon(() => {
          order.push("soon 2");
          clock.soon(() => {
            order.push("soon of soon");
            done.resolve();
          });
        });
        void Promise.resolve().then(() => order.push("promise"));
        order.push("event");
        await done.promise;
        expect(order).toEqual(["event", "promise", "soon 1", "soon 2", "soon of soon"]);
      }));

    test("yield lets due timers fire", () =>
      within(make, async (worlds) => {
        const { clock } = await worlds.world();
        let fired = false;
        clock.after(2, () => (fired = true));
        let turns = 0;
        while (!fired && turns < 10_000_000) {
          turns++;
          await clock.yield();
        }
        expect(fired).toBe(true);
      }));

    test("monotonic time advances in fractions of a millisecond, and wall time is a plausible integer", () =>
      within(make, async (worlds) => {
        const { clock } = await worlds.world();
        const before = clock.nowMs();
        await clock.sleep(3);
        expect(clock.nowMs() - before).toBeGreaterThanOrEqual(3);
        expect(Number.isInteger(clock.wallMs())).toBe(true);
        expect(clock.wallMs()).toBeGreaterThan(Date.UTC(2020, 0));
      }));

    test("after halt no timer fires, nothing awaited settles, and synchronous calls throw", () =>
      within(make, async (worlds) => {
        const [dead, living] = [await worlds.world(), await worlds.world()];
        let fired = 0;
        for (const delayMs of [0, 1, 5, 20]) dead.clock.after(delayMs, () => fired++);
        dead.clock.soon(() => fired++);
        const awaited = [dead.clock.sleep(1), dead.clock.yield()];
        dead.halt("test");
        awaited.push(dead.clock.sleep(0), dead.clock.yield());
        await expectNeverSettled(living, awaited);
        expect(fired).toBe(0);
        expect(() => dead.clock.nowMs()).toThrow(Halted);
        expect(() => dead.clock.wallMs()).toThrow(Halted);
        expect(() => dead.clock.after(1, () => undefined)).toThrow(Halted);
        expect(() => dead.clock.soon(() => undefined)).toThrow(Halted);
      }));

    test("an exception in a timer callback halts only the node that set the timer", () =>
      within(make, async (worlds) => {
        const [dead, living] = [await worlds.world(), await worlds.world()];
        dead.clock.after(1, () => {
          throw new Error("a bug");
        });
        await living.clock.sleep(30);
        expect([dead.halted, living.halted]).toEqual([true, false]);
      }));

    test("a background promise that a node owns halts the node if it is rejected, but not if it is fulfilled", () =>
      within(make, async (worlds) => {
        const [dead, living] = [await worlds.world(), await worlds.world()];
        dead.own(Promise.reject(new Error("nobody waited")), "work");
        living.own(Promise.resolve(), "work");
        await living.clock.sleep(1);
        expect([dead.halted, living.halted]).toEqual([true, false]);
      }));
  });
}
