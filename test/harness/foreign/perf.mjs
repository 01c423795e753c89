/** The commands as people run them, on one node; kafkajs looks at what they have left there. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { Nodes, until } from "./nodes.mjs";

const MAIN = resolve(import.meta.dirname, "../../../dist/main.js");
const folder = mkdtempSync(join(tmpdir(), "kontiki-perf-"));
const nodes = await Nodes.start(join(folder, "nodes"), 1, {
  "plugin.store.pasword": "planted-1",
  "sasl.oauthbearer.jwks.endpoint.url": "https://me:planted-2@idp.invalid/keys",
});

function kontiki(...words) {
  const line = [MAIN, ...words, "--bootstrap", nodes.brokers.join(",")];
  const { status, stdout, stderr } = spawnSync(process.execPath, line, { encoding: "utf8", timeout: 120_000 });
  assert.equal(status, 0, stderr + stdout);
  return stdout;
}

async function check(name, run) {
  try {
    await run();
    console.log(`ok: perf: ${name}`);
  } catch (error) {
    console.log(`FAILED: perf: ${name}: ${error.message.replaceAll("\n", " ").slice(0, 900)}`);
  }
}

try {
  await check("measures all three, and removes its topic", async () => {
    const { tests, topic } = JSON.parse(kontiki("perf", "--duration", "2s", "--max-bytes", "64MiB", "--json"));
    assert.equal(tests.filter((one) => one.records > 0 && one.latencyMs.p50 > 0 && one.missing === 0).length, 3);
    await until(10, "it is gone", async () => !(await nodes.ask((admin) => admin.listTopics())).includes(topic.name));
  });

  const ways = { none: "all", gzip: "1", snappy: "0", lz4: "all", zstd: "all" };
  for (const [codec, acks] of Object.entries(ways))
    await check(`counts what the log holds, with compression ${codec} and acks=${acks}`, async () => {
      const how = ["--compression", codec, "--acks", acks, "--records", "500", "--warm-up", "0", "--keep", "--json"];
      const { tests, topic } = JSON.parse(kontiki("perf", ...how));
      const offsets = await nodes.ask((admin) => admin.fetchTopicOffsets(topic.name));
      const stored = offsets.reduce((sum, { high }) => sum + Number(high), 0);
      assert.deepEqual([...tests.map((one) => one.records), stored], [500, 500, 500, 1_000]);
    });

  await check("a bundle has topics and settings, and no secret", () => {
    const text = kontiki("bundle", "--out", "-");
    assert.match(text, /\nkontiki-perf-\w+ +2 +1 +0 [^]*\nlog\.dirs +all +file /);
    assert.doesNotMatch(text, /planted/);
  });
} finally {
  await nodes.close();
  rmSync(folder, { recursive: true, force: true });
}
