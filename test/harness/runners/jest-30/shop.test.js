const { startCluster } = require("kontiki");
const { startTestCluster } = require("kontiki/testing");
const { withFakeTimers, withRealTimers } = require("../scenarios.cjs");

const kontiki = { startCluster, startTestCluster };

test.each(Object.entries(withRealTimers(kontiki)))("%s", (_, scenario) => scenario());

describe.each([{ legacyFakeTimers: false }, { legacyFakeTimers: true }])("%o", (kind) => {
  beforeEach(() => jest.useFakeTimers(kind));
  afterEach(() => jest.useRealTimers());
  test.each(Object.entries(withFakeTimers(kontiki)))("%s", (_, scenario) => scenario());
});
