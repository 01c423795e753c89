/** The token comes from a user-supplied function, which may hang. */
import { expect, onTestFinished, test } from "vitest";
import { startCluster } from "../../../src/node/in-process-cluster.js";
import { queueOf } from "./stage.js";

test("a token function that never resolves does not hang the loop", { timeout: 20_000 }, async () => {
  const cluster = await startCluster();
  onTestFinished(() => cluster.close());
  const sasl = { mechanism: "oauthbearer", token: () => new Promise<string>(() => undefined) } as const;
  const queue = queueOf(cluster, "g", { sasl, connectTimeoutMs: 1_000 });
  await expect(queue.take("t").next()).rejects.toThrow("sasl.token did not return within 1000 ms");
});
