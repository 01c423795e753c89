/**
 * A broker is lost permanently. `kontiki status` names it and says what to do, and following that advice makes the
 * cluster healthy again.
 */
import { afterAll, beforeAll, expect, test } from "vitest";
import { ProcessCluster, until } from "./cluster.js";

let cluster: ProcessCluster;
beforeAll(async () => {
  cluster = await ProcessCluster.start(3);
  expect((await cluster.command("topics", "create", "orders", "--partitions", "4")).code).toBe(0);
});
afterAll(() => cluster.close());

/** Runs the command that the output suggests, in quotes or at the end of a line. */
async function follow(told: string, wanted: RegExp): Promise<string> {
  const words = (wanted.exec(told)?.[0] ?? `nothing like ${String(wanted)} in: ${told}`).split(" ").slice(1);
  const { code, stdout, stderr } = await cluster.command(...words);
  expect(code, stderr).toBe(0);
  return stdout;
}

test("a lost broker is unregistered, its partitions are moved, and it is removed from the voters", async () => {
  await cluster.kill(3);
  for (const verb of ["create", "delete"])
    // The killed node may have been the quorum leader.
    expect(await cluster.command("topics", verb, "soon")).toMatchObject({ code: 0 });
  let told = "";
  await until(30_000, "status misses it", async () => {
    const { code, stdout } = await cluster.command("status");
    told = stdout;
    return code === 2 && stdout.includes("4 of 4 partitions are under-replicated");
  });
  const left = await follow(told, /kontiki brokers unregister 3/);
  expect(left).toContain(
    "broker 3 is unregistered. 4 partitions still have a replica on it:\nTOPIC   PARTITIONS  TO DO\norders           4  kontiki topics move orders --to 1,2 --replicas 2\n",
  );
  expect(JSON.parse((await cluster.command("brokers", "--json")).stdout)).toMatchObject([
    { id: 1, state: "up" },
    { id: 2, state: "up" },
    { id: 3, address: null, state: "unregistered", replicas: 4 },
  ]);
  await follow(left, /kontiki topics move orders --to 1,2 --replicas 2/);
  await follow(left, /kontiki voters remove 3/);
  await until(30_000, "all is healthy", async () => (await cluster.command("status")).code === 0);
  const { stdout } = await cluster.command("brokers");
  expect(stdout).toMatch(
    /^BROKER {2}ADDRESS +RACK {2}STATE {2}REPLICAS\n {5}1 {2}127.0.0.1:\d+ +- +up +4\n {5}2 {2}127.0.0.1:\d+ +- +up +4\n$/,
  );
});

test("without a quorum, changes fail with that reason, unverifiable reads fail, and diagnostic commands still work", async () => {
  await Promise.all([2, 3].map((id) => cluster.kill(id))); // Node 3 is still running if this test runs alone.
  await until(30_000, "its leader knows that it leads nobody", async () =>
    (await cluster.command("status")).stdout.includes("quorum: no leader is known"),
  );
  for (const one of [
    ["topics", "create", "never"],
    ["brokers", "unregister", "2"],
  ]) {
    const { code, stdout, stderr } = await cluster.command(...one);
    expect([one, code, stdout, stderr]).toEqual([
      one,
      1,
      "",
      expect.stringMatching(/^(note: .*\n)?kontiki: the metadata quorum has no leader.*\n {2}nothing was changed\n$/),
    ]);
  }
  expect(await cluster.command("topics", "list")).toMatchObject({
    code: 1,
    stdout: "",
    stderr: expect.stringContaining("cannot verify that the metadata is current") as string,
  });
  expect(await cluster.command("topics", "describe", "orders")).toMatchObject({
    stdout: expect.stringContaining("orders") as string,
    stderr: expect.stringContaining("metadata quorum") as string,
  });
  expect(await cluster.command("groups", "list")).toMatchObject({
    code: 0,
    stderr: expect.stringContaining("may coordinate groups that are not listed") as string,
  });
  const shown = await cluster.command("status");
  expect(shown).toMatchObject({
    code: 2,
    stdout: expect.stringContaining("the metadata quorum has no leader") as string,
  });
});
