/** `kontiki consume --group` with a real pipe and Ctrl-C. */
import { once } from "node:events";
import { afterAll, beforeAll, expect, test } from "vitest";
import { ProcessCluster, until } from "./cluster.js";

let cluster: ProcessCluster;
beforeAll(async () => void (cluster = await ProcessCluster.start(1)));
afterAll(() => cluster.close());

async function produce(line: string): Promise<void> {
  const child = cluster.terminal("produce", "orders");
  child.stdin.end(line);
  expect(await once(child, "exit")).toEqual([0, null]);
}

test("a member commits what it has printed at Ctrl-C, but no record that it failed to write to a pipe", async () => {
  const words = ["consume", "orders", "--group", "tail"];
  expect((await cluster.command("topics", "create", "orders", "--partitions", "1")).code).toBe(0);
  await produce("one");
  const first = cluster.terminal(...words, "--format", "%o=%s\\n");
  let printed = "";
  first.stdout.on("data", (bytes: Buffer) => (printed += bytes.toString()));
  await until(30_000, "the record is printed", () => printed === "0=one\n");
  first.kill("SIGINT");
  expect(await once(first, "exit")).toEqual([0, null]);

  await produce("two");
  const closed = cluster.terminal(...words);
  closed.stdout.destroy();
  expect(await once(closed, "exit")).toEqual([0, null]);
  expect((await cluster.command(...words, "--no-follow")).stdout).toBe("two\n");
});
