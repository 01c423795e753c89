const { startCluster } = require("kontiki");
const { startTestCluster } = require("kontiki/testing");
const { failsWith } = require("../scenarios.cjs");

test("fails", () => failsWith(startTestCluster));

test("exits", () =>
  failsWith(startCluster, startTestCluster).catch((error) => {
    process.stderr.write(`${error.message}\n`);
    process.exit(1);
  }));
