/** Fails on purpose, after its nodes and their directories are gone. node-logs.e2e.test.ts runs it. */
import { test } from "vitest";
import { startCluster } from "../../../../src/node/in-process-cluster.js";
import { startTestCluster } from "../../../../src/testing.js";
import { ProcessCluster } from "../../../e2e/cluster.js";

test("a test that starts a node in each of three ways fails on purpose", async () => {
  for (const start of [startCluster, startTestCluster, () => ProcessCluster.start(1)]) await (await start()).close();
  throw new Error("failed on purpose");
});
