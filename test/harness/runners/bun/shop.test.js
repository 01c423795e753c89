import { afterEach, beforeEach, describe, jest, test } from "bun:test";
import { startCluster } from "kontiki";
import { startTestCluster } from "kontiki/testing";
import { withFakeTimers, withRealTimers } from "../scenarios.cjs";

const kontiki = { startCluster, startTestCluster };

for (const [name, scenario] of Object.entries(withRealTimers(kontiki))) test(name, scenario);

describe("fake timers", () => {
  beforeEach(() => void jest.useFakeTimers());
  afterEach(() => void jest.useRealTimers());
  for (const [name, scenario] of Object.entries(withFakeTimers(kontiki))) test(name, scenario);
});
