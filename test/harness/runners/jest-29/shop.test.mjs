import { jest } from "@jest/globals";
import { startCluster } from "kontiki";
import { startTestCluster } from "kontiki/testing";
import { withFakeTimers, withRealTimers } from "../scenarios.cjs";

const kontiki = { startCluster, startTestCluster };

test.each(Object.entries(withRealTimers(kontiki)))("%s", (_, scenario) => scenario());

describe("fake timers", () => {
  beforeEach(() => jest.useFakeTimers());
  afterEach(() => jest.useRealTimers());
  test.each(Object.entries(withFakeTimers(kontiki)))("%s", (_, scenario) => scenario());
});
