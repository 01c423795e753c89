/** `HISTORY_SEEDS=100` runs more seeds, and longer ones. */
import { setTimeout as sleep } from "node:timers/promises";
import { expect, test } from "vitest";
import { startTestCluster } from "../../../../src/testing.js";
import { until } from "./clients.js";
import { close, disturb, OPTIONS, Run, work } from "./random-work.js";

const SEEDS = Number(process.env["HISTORY_SEEDS"] ?? 2);
const FAULTS = SEEDS > 2 ? 20 : 6;

test.each(Array.from({ length: SEEDS }, (_, i) => i + 1))(
  "random work under random faults violates nothing, seed %i",
  async (seed) => {
    const kafka = await startTestCluster(OPTIONS);
    const kind = seed % 2 === 0 ? "brokers fail" : "brokers stay";
    const [clients, faults] = [new Run(kafka, seed, kind), new Run(kafka, -seed, kind)];
    const worked = work(clients);
    try {
      await until(async () => (await kafka.records("plain")).length > 0);
      for (let i = 0; i < FAULTS; i++) {
        await disturb(faults);
        if (i % 3 === 1) await kafka.verify(); // verify while requests are in flight
        if (i % 10 === 1) await kafka.restore(await kafka.snapshot());
      }
    } finally {
      clients.isOver = true;
      await kafka.heal();
      await Promise.race([worked, sleep(3_000)]); // a client may hang forever
    }
    await kafka.verify();
    const history = await kafka.history();
    await close(kafka);
    expect(history.filter(({ f, type }) => f === "write" && type === "ok").length).toBeGreaterThan(0);
  },
);
