/** A transaction stays atomic when its coordinator or one of its partition leaders is killed after any step. */
import { describe, expect, test } from "vitest";
import { SimProducer, TOPIC, TransactionSim } from "./sim-cluster.js";

const STEPS = ["begin", "add", "first", "second", "end"] as const;

async function play(protocol: "classic" | "rising", victim: "coordinator" | "leader", end: "commit" | "abort") {
  const cluster = await TransactionSim.withTopic();
  const expected: number[] = [];
  const producer = new SimProducer(cluster, protocol);
  const kill = () =>
    cluster.kill(victim === "leader" ? cluster.leaderOf(TOPIC, 0) : cluster.leaderOf("__transaction_state", 0));
  for (const [i, killAfter] of STEPS.entries()) {
    const steps = {
      begin: () => producer.begin(),
      add: () => producer.add([0, 1]),
      first: () => producer.write(0, i),
      second: () => producer.write(1, i),
      end: () => producer.end(end),
    };
    for (const step of STEPS) {
      expect(await steps[step](), `${step}, killed after ${killAfter}`).toBe("NONE");
      if (step === killAfter) kill();
    }
    if (end === "commit") expected.push(i);
  }
  const seen = [await cluster.committed(0), await cluster.committed(1)];
  await cluster.end();
  expect(seen).toEqual([expected, expected]);
}

describe.each(["classic", "rising"] as const)("a %s transaction", (protocol) => {
  test.each([
    ["coordinator", "commit"],
    ["coordinator", "abort"],
    ["leader", "commit"],
    ["leader", "abort"],
  ] as const)("whose %s is killed after each step is atomic after a %s", (victim, end) => play(protocol, victim, end));
});
