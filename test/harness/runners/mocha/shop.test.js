const { startCluster } = require("kontiki");
const { startTestCluster } = require("kontiki/testing");
const sinon = require("sinon");
const { withFakeTimers, withRealTimers } = require("../scenarios.cjs");

const kontiki = { startCluster, startTestCluster };

for (const [name, scenario] of Object.entries(withRealTimers(kontiki))) it(name, scenario);

describe("fake timers", () => {
  // Node's own sockets need the real nextTick, those of the client too.
  beforeEach(() => void sinon.useFakeTimers({ toNotFake: ["nextTick"] }));
  afterEach(() => sinon.restore());
  for (const [name, scenario] of Object.entries(withFakeTimers(kontiki))) it(name, scenario);
});
