// Also run with fakeTimers.enableGlobally and resetModules.
const { startCluster } = require("kontiki");
const { startTestCluster } = require("kontiki/testing");
const { withFakeTimers } = require("../scenarios.cjs");

test.each(Object.entries(withFakeTimers({ startCluster, startTestCluster })))("%s", (_, scenario) => scenario());
