import { expect, onTestFinished, test, vi } from "vitest";
import { TransactionExpiration } from "../../../src/broker/transactions/transaction-expiration.js";
import { LiveSimulation } from "../../testing/sim-host/live-simulation.js";

test("transactional ids are checked ten minutes after a start, and then at their interval", async () => {
  const sim = new LiveSimulation();
  onTestFinished(() => sim.close());
  const shard = { open: [], all: { ids: () => ["id"] }, expire: vi.fn(() => false) };
  const runtime = {
    contexts: () => [{ loaded: true, leading: true, shard }],
  } as unknown as TransactionExpiration["runtime"];
  const housekeeping = new TransactionExpiration(sim.world("n1"), runtime, { number: () => 3_600_000 }, () =>
    Promise.resolve(),
  );
  const checks = [];
  for (const minutes of [9, 2, 58, 2]) {
    await sim.sleep(minutes * 60_000);
    checks.push(shard.expire.mock.calls.length);
  }
  housekeeping.close();
  expect(checks).toEqual([0, 1, 1, 2]);
});
