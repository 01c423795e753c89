import { expect, test } from "vitest";
import { RejectionLog } from "../../../src/broker/server/rejection-log.js";

test.each([
  [999, 999],
  [1_000, 1_000],
  [1_001, 2_000],
])("%i clients that keep retrying cause %i log lines, and a later client is still logged", (clients, expected) => {
  let [nowMs, lines] = [0, 0];
  const log = new RejectionLog({ nowMs: () => nowMs });
  for (let i = 0; i < 10 * clients; i++) if (log.isDue(`host-${i % clients}`, "reason")) lines++;
  expect(lines).toBe(expected);
  nowMs += 600_000;
  expect(log.isDue("another", "reason")).toBe(true);
});
