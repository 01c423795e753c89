const sinon = require("sinon");
const { withFakeTimers } = require("../scenarios.cjs");

sinon.useFakeTimers({ toNotFake: ["nextTick"] });
const { startCluster } = require("kontiki");
const { startTestCluster } = require("kontiki/testing");

for (const [name, scenario] of Object.entries(withFakeTimers({ startCluster, startTestCluster }))) it(name, scenario);
