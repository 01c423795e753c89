const { startTestCluster } = require("kontiki/testing");
const { failsWith } = require("../scenarios.cjs");

it("fails", () => failsWith(startTestCluster));
