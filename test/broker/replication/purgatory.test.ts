/** Delayed requests, in simulated time. */
import { expect, onTestFinished, test } from "vitest";
import { ANY_MOVE, Purgatory } from "../../../src/broker/replication/purgatory.js";
import type { Replica } from "../../../src/broker/replication/replica.js";
import { drawsFrom } from "../../draws.js";
import { LiveSimulation } from "../../testing/sim-host/live-simulation.js";

function stage() {
  const sim = new LiveSimulation();
  onTestFinished(() => sim.close());
  const world = sim.machine("n1").start().world({ role: "broker" });
  const replica = { role: { name: "leader" }, highWatermark: 0 };
  const purgatory = new Purgatory(world);
  const move = (to: Partial<typeof replica>) => purgatory.onMove(Object.assign(replica, to) as unknown as Replica);
  return { clock: world.clock, purgatory, replica: replica as unknown as Replica, move };
}

test("a delayed request is checked once per tick, when the high watermark reaches its offset or the role changes", async () => {
  const { clock, purgatory, replica, move } = stage();
  const looks = new Map([ANY_MOVE, 5, 9].map((end) => [end, 0]));
  for (const end of looks.keys()) {
    const look = () => (looks.set(end, (looks.get(end) ?? 0) + 1), null);
    void purgatory.until({
      tryComplete: look,
      onExpiration: () => true,
      awaited: [{ replica, end }],
      timeoutMs: 60_000,
    });
  }
  const after = async (...moves: Parameters<typeof move>[0][]) => {
    moves.forEach(move);
    await clock.sleep(1);
    return [...looks.values()];
  };
  expect(await after({ highWatermark: 3 }, { highWatermark: 4 })).toEqual([1, 0, 0]);
  expect(await after({ highWatermark: 5 })).toEqual([2, 1, 0]);
  expect(await after({ role: { name: "follower" } })).toEqual([3, 2, 1]);
});

test.each([1, 2, 3, 4, 5])("each request ends once, at its deadline or when it is cancelled: seed %i", async (seed) => {
  const { clock, purgatory } = stage();
  const draw = drawsFrom(seed);
  const ends: PromiseLike<number>[] = [];
  for (let i = 0; i < 200; i++) {
    const timeoutMs = [1, 30, 500][draw(4)] ?? 1 + draw(600);
    const cancelMs = draw(3) === 0 ? draw(700) : Infinity;
    const dueMs = clock.nowMs() + Math.min(timeoutMs, cancelMs);
    const onCancel = (cancel: () => void) => void (cancelMs < Infinity && clock.after(cancelMs, cancel));
    ends.push(
      purgatory.until({
        tryComplete: () => null,
        onExpiration: () => clock.nowMs() - dueMs,
        awaited: [],
        timeoutMs,
        onCancel,
      }),
    );
    await clock.sleep(draw(10));
  }
  for (const lateMs of await Promise.all(ends)) expect(lateMs).toBeCloseTo(0, 1);
  expect(purgatory.count).toBe(0);
});
