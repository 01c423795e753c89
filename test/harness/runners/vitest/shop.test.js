import { startCluster } from "kontiki";
import { startTestCluster } from "kontiki/testing";
import { afterEach, beforeEach, describe, test, vi } from "vitest";
import { withFakeTimers, withRealTimers } from "../scenarios.cjs";

const kontiki = { startCluster, startTestCluster };

test.each(Object.entries(withRealTimers(kontiki)))("%s", (_, scenario) => scenario());

describe("fake timers", () => {
  beforeEach(() => void vi.useFakeTimers());
  afterEach(() => void vi.useRealTimers());
  test.each(Object.entries(withFakeTimers(kontiki)))("%s", (_, scenario) => scenario());
});
