import { mock, test } from "node:test";
import { withFakeTimers } from "../scenarios.cjs";

mock.timers.enable();
const { startCluster } = await import("kontiki");
const { startTestCluster } = await import("kontiki/testing");

for (const [name, scenario] of Object.entries(withFakeTimers({ startCluster, startTestCluster }))) test(name, scenario);
