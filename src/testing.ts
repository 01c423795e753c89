/**
 * `import { startTestCluster } from "kontiki/testing"`: real brokers inside a test. docs/develop/testing.md is the
 * manual.
 */
import "./platform/host/process/no-jsdom.js";
import type { TestCluster, TestClusterOptions } from "./testing/kit/types.js";

export type * from "./testing/kit/types.js";

/**
 * Starts real brokers in this process with their data in memory, and resolves when they are ready for clients. The
 * broker code is loaded on the first call, so importing this module is fast.
 */
export async function startTestCluster(options: TestClusterOptions = {}): Promise<TestCluster> {
  return (await import("./testing/kit/test-cluster.js")).startTestCluster(options);
}
