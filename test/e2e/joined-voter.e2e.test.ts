/**
 * The quorum moves to a node that was not in the initial configuration: the node is added, and the original voters are
 * removed one by one.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { ProcessCluster, until } from "./cluster.js";

let cluster: ProcessCluster;
beforeAll(async () => {
  cluster = await ProcessCluster.start(3);
});
afterAll(() => cluster.close());

async function say(...words: readonly string[]): Promise<string> {
  const { stdout, stderr } = cluster.terminal(...words);
  let said = "";
  for (const stream of [stdout, stderr]) stream.on("data", (bytes: Buffer) => (said += bytes.toString()));
  await new Promise((resolve) => stdout.on("end", resolve));
  return said;
}

test("brokers find a controller that their settings do not name", async () => {
  const at = await cluster.join();
  const directory =
    /^directory\.id=(.*)$/m.exec(
      readFileSync(join(cluster.folder, "node-4", "quorum", "meta.properties"), "utf8"),
    )?.[1] ?? "";
  expect(await say("voters", "add", "4")).toContain("node 4 is not replicating the metadata log yet");
  expect(await say("voters", "add", "4", "--at", at, "--directory", directory)).toContain(
    "node 4 is now a voter: 4 voters",
  );
  for (const [i, id] of ["1", "2", "3"].entries())
    expect(await say("voters", "remove", id)).toContain(`node ${id} is no longer a voter: ${3 - i} voter`);
  await until(20_000, "all brokers are with the new controller", async () => {
    const { quorum, brokers } = (await cluster.status()) as {
      readonly quorum: { readonly leader: number } | null;
      readonly brokers: readonly { readonly state: string }[];
    };
    return quorum?.leader === 4 && brokers.length === 4 && brokers.every(({ state }) => state === "up");
  });
  expect(await say("topics", "create", "late", "--replicas", "3")).toContain("created late");
}, 90_000);
