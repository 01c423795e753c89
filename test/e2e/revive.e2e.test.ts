/** A killed node of `kontiki dev` restarts with its records, either through `kontiki revive` or automatically. */
import { spawnSync } from "node:child_process";
import { expect, onTestFinished, test } from "vitest";
import { register, subjectsOf } from "../node/registry-calls.js";
import { launchKontiki, MAIN } from "../launch.mjs";
import { freeRow, until } from "./cluster.js";

async function dev(nodes: number, restartAfter: string) {
  const port = await freeRow(nodes);
  const bootstrap = Array.from({ length: nodes }, (_, i) => `localhost:${port + i}`).join(",");
  const words = ["dev", "--ephemeral", "--nodes", `${nodes}`, "--port", `${port}`, "--restart-after", restartAfter];
  const { printed, stop } = launchKontiki(words);
  onTestFinished(async () => void (await stop("SIGINT")));
  const says = (text: string) => until(60_000, `dev says: ${text}`, () => printed.stdout.includes(text));
  await says("Ctrl-C stops it.");
  const pids = /^processes: (.*)$/m.exec(printed.stdout)?.[1]?.split(", ") ?? [];
  const kontiki = (line: string, input = "") =>
    spawnSync(process.execPath, [MAIN, ...line.split(" "), "--bootstrap", bootstrap], { encoding: "utf8", input });
  const registry = /^schema registry: (.+)$/m.exec(printed.stdout)?.[1] ?? "";
  return {
    port,
    registry,
    says,
    stop,
    kontiki,
    kill: (id: number, signal = "SIGKILL") => process.kill(Number(pids[id - 1]), signal),
  };
}

test("dev and status suggest the command that restarts a killed node, and the command works", async () => {
  const { port, registry, says, stop, kontiki, kill } = await dev(3, "never");
  const command = `revive --bootstrap 127.0.0.1:${port}`;
  expect((await register(registry, "a-value")).json).toMatchObject({ id: 1 });
  kill(1);
  await says('restart it with "');
  await says(`${command}"\n`);
  expect((await register(registry, "b-value")).json).toMatchObject({ id: 2 });
  const advice = `"kontiki ${command}" restarts broker 1 now`;
  await until(30_000, "status knows", () => kontiki("status").stdout.includes(advice));
  expect(kontiki("revive 4")).toMatchObject({ status: 1, stderr: expect.stringContaining("has nodes 1 to 3") });

  const revived = spawnSync(process.execPath, [MAIN, ...command.split(" ")], { encoding: "utf8" });
  expect(revived).toMatchObject({ status: 0, stdout: expect.stringMatching(/^node 1 is back as process \d+\n$/) });
  await until(30_000, "the cluster is healthy", () => kontiki("status").status === 0);
  expect(await stop("SIGINT")).toBe(0);
  expect(kontiki("revive")).toMatchObject({ status: 1, stderr: expect.stringContaining('no "kontiki dev"') });
});

test("a single node restarts automatically, with its records", async () => {
  const { registry, says, kontiki, kill } = await dev(1, "100ms");
  await register(registry, "kept-value");
  expect(kontiki("produce kept --create", "before\n")).toMatchObject({
    status: 0,
    stderr: expect.stringContaining("created kept"),
  });
  kill(1);
  await says("node 1 is back");
  expect(kontiki("produce kept --create --keep-bytes", "after\n")).toMatchObject({ status: 0, stderr: "" });
  expect(kontiki("consume kept --no-follow").stdout).toBe("before\nafter\n");
  expect(await subjectsOf(registry)).toEqual(["kept-value"]);
});

test("revive resumes a paused node", async () => {
  const { kontiki, kill } = await dev(1, "never");
  kill(1, "SIGSTOP");
  try {
    expect(kontiki("revive")).toMatchObject({ status: 0, stdout: expect.stringContaining("node 1 was paused") });
    await until(30_000, "the cluster is healthy", () => kontiki("status").status === 0);
    expect(kontiki("revive").stdout).toBe("no node is down\n");
  } finally {
    kill(1, "SIGCONT");
  }
});
