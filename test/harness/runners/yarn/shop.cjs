const assert = require("node:assert/strict");
const { execFile } = require("node:child_process");
const { randomBytes } = require("node:crypto");
const { test } = require("node:test");
const { promisify } = require("node:util");
const { startCluster } = require("kontiki");
const { startTestCluster } = require("kontiki/testing");
const { withRealTimers } = require("./scenarios.cjs");

for (const [name, scenario] of Object.entries(withRealTimers({ startCluster, startTestCluster }))) test(name, scenario);

async function kontiki({ bootstrap }, words, input = "") {
  const command = [require.resolve("kontiki/dist/main.js"), ...words, "--bootstrap", bootstrap.join()];
  const running = promisify(execFile)(process.execPath, command, { maxBuffer: 2 ** 26 });
  running.child.stdin.end(input);
  return (await running).stdout;
}

test("a backup that takes several writes is restored", async (t) => {
  const [source, target] = await Promise.all([startCluster(), startCluster()]);
  t.after(() => Promise.all([source.close(), target.close()]));
  const lines = Array.from({ length: 200 }, () => `${randomBytes(20_000).toString("hex")}\n`).join("");
  await kontiki(source, ["produce", "sales", "--create"], lines);
  await kontiki(source, ["backup", "create", "--to", "backups"]);
  await kontiki(target, ["restore", "--from", "backups"]);
  assert.ok((await kontiki(target, ["consume", "sales", "--no-follow"])) === lines);
});
