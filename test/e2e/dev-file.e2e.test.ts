/** `kontiki dev -f`: the topics of the file exist when the cluster is reported as ready. */
import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, onTestFinished, test } from "vitest";
import { SAMPLE } from "../tools/cluster-file/sample.js";
import { launchKontiki, MAIN } from "../launch.mjs";
import { freeRow, until } from "./cluster.js";

const folder = mkdtempSync(join(tmpdir(), "kontiki-dev-file-"));
afterAll(() => rmSync(folder, { recursive: true }));

writeFileSync(join(folder, "more.yaml"), "topics:\n  more: {partitions: 2}");

async function dev(text: string, mode: string) {
  writeFileSync(join(folder, "cluster.yaml"), text);
  const port = await freeRow(1);
  const words = `dev -f cluster.yaml --nodes 1 --port ${port} ${mode}`.split(" ");
  const { printed, ended, stop } = launchKontiki(words, { cwd: folder });
  onTestFinished(async () => void (await stop("SIGINT")));
  return { port, ended, said: () => printed.all };
}

test.each(["--ephemeral", "--control 0"])("dev %s starts with the file applied", async (mode) => {
  const { port, said } = await dev(SAMPLE, `${mode} -f more.yaml`);
  await until(60_000, "it is ready", () => said().includes("kontiki is ready"));
  expect(said()).toContain("skipping the users and ACLs in cluster.yaml with 1 other");
  const { stdout } = spawnSync(process.execPath, [MAIN, "export", "--bootstrap", `127.0.0.1:${port}`], {
    encoding: "utf8",
  });
  expect(stdout).toContain("orders: {partitions: 12, replicas: 1, config: {retention.ms: 7d}}");
  expect(stdout).toContain("more: {partitions: 2");
  expect(stdout).toContain("{user: shop, producer_byte_rate: 10MiB}");
});

test.each(["--ephemeral", "--control 0"])("dev %s exits if the cluster rejects the file", async (mode) => {
  const { ended, said } = await dev("topics:\n  a: {config: {segment.bytes: 1}}", mode);
  expect(await ended).toBe(1);
  expect(said()).toMatch(/kontiki: cluster\.yaml:2: topic a: .*segment\.bytes/);
  expect(said()).not.toContain("is ready");
});
