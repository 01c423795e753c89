import { test, vi } from "vitest";
import { withFakeTimers } from "../scenarios.cjs";

vi.useFakeTimers();
const { startCluster } = await import("kontiki");
const { startTestCluster } = await import("kontiki/testing");

test.each(Object.entries(withFakeTimers({ startCluster, startTestCluster })))("%s", (_, scenario) => scenario());
