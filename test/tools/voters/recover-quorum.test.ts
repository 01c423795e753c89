/**
 * The last resort: a majority of the voters is permanently lost, and an operator makes a surviving voter continue
 * alone.
 */
import { afterEach, expect, test } from "vitest";
import { recover, type RecoverOptions } from "../../../src/tools/voters/recover-quorum.js";
import { FOLDER, Nodes, type TestNode } from "../../controller/raft/nodes.js";

let nodes: Nodes | null = null;
afterEach(async () => {
  await nodes?.end();
  nodes = null;
});

/** Simulates one run of the command. */
async function run(node: TestNode, options: Partial<RecoverOptions>, answer = true) {
  const asked: string[] = [];
  const world = node.host.start({ name: "recovery" }).world({ role: "recovery", root: "" });
  try {
    const shown = await recover(
      world,
      { config: null, data: "/data", dryRun: false, yes: false, ...options },
      (text) => {
        asked.push(text);
        return Promise.resolve(answer);
      },
    );
    return { ...shown, asked };
  } finally {
    world.halt("done");
  }
}

const filesOf = ({ host }: TestNode): string =>
  host.disk.tree
    .files()
    .map(({ path, file }) => `${path} ${file.peek().toString("base64")}`)
    .join("\n");

test("one of three voters continues with its data, and the others rejoin as learners on empty or old disks", async () => {
  nodes = await Nodes.start(3);
  await nodes.commit("a");
  const [left, old, lost] = nodes.nodes as [TestNode, TestNode, TestNode];
  await nodes.stop(old);
  await nodes.commit("b");
  await expect(run(left, { yes: true })).rejects.toThrow("a node is running on");
  nodes.kill(lost);
  lost.host.disk.wipe();
  nodes.kill(left);

  const before = filesOf(left);
  const [newest, older] = [await run(left, { dryRun: true }), await run(old, { dryRun: true })];
  expect(newest.data).toMatchObject({ node: left.id, voters: [1, 2, 3], damage: null, changed: false });
  const point = ({ data }: typeof newest) => data as { readonly term: number; readonly entry: number };
  expect([point(newest).term, point(newest).entry] > [point(older).term, point(older).entry]).toBe(true);
  await expect(run(left, {}, false)).rejects.toThrow("nothing was changed");
  expect(filesOf(left)).toBe(before);

  const done = await run(left, {});
  expect(done.asked.join()).toMatch(
    /last entry {2}term \d+, entry \d+[^]*Changes stored only on the lost voters are permanently lost/,
  );
  const { copy } = done.data as { readonly copy: string };
  for (const name of ["vote", "durable"]) expect(left.host.disk.cached(`${copy}/${name}`)).not.toBeNull();

  await nodes.boot(left);
  await nodes.commit("c");
  for (const node of [old, lost]) await nodes.boot(node);
  await nodes.commit("d");
  for (const node of nodes.nodes) expect(node.machine.texts).toEqual(["a", "b", "c", "d"]);
  const { voters, learners } = left.quorum.status();
  expect([voters.map((one) => one.id), learners.map((one) => one.id)]).toEqual([[left.id], [old.id, lost.id]]);
  expect(nodes.faults).toEqual([]);
});

test("three of five voters on empty disks bootstrap no second cluster, and follow the recovered voter", async () => {
  nodes = await Nodes.start(5);
  await nodes.commit("a");
  const [wiped, [left, other]] = [nodes.nodes.slice(0, 3), nodes.nodes.slice(3) as [TestNode, TestNode]];
  const { clusterId } = left.quorum.status();
  for (const node of nodes.nodes) nodes.kill(node);
  for (const node of wiped) node.host.disk.wipe();
  for (const node of wiped) await nodes.boot(node);
  for (const node of wiped)
    await nodes.until("it waits for the other two", () =>
      /bootstrapping requires all 5 voters to be connected; waiting for node 4 at \S+ \(connection refused\), node 5/.test(
        node.quorum.status().awaits ?? "",
      ),
    );
  await nodes.sim.sleep(5_000);
  expect(wiped.map((node) => node.quorum.status().clusterId)).toEqual(["", "", ""]);

  await nodes.boot(other);
  await nodes.until("they belong to the old cluster", () =>
    wiped.every((node) => node.quorum.status().clusterId === clusterId),
  );
  expect(nodes.leader()).toBeNull();
  await run(left, { yes: true });
  await nodes.boot(left);
  await nodes.commit("b");
  for (const node of nodes.nodes) expect(node.machine.texts).toEqual(["a", "b"]);
});

test("a corrupt log and a corrupt vote are reported, and do not prevent the recovery", async () => {
  nodes = await Nodes.start(3);
  for (const text of ["a", "b", "c"]) await nodes.commit(text);
  const [left, ...lost] = nodes.nodes as [TestNode, ...TestNode[]];
  for (const node of nodes.nodes) nodes.kill(node);
  nodes.change(left, `${FOLDER}/log/vote`, (bytes) => void bytes.writeUInt8(bytes.readUInt8(6) ^ 1, 6));
  const log = left.host.disk.tree.files().find(({ path }) => path.endsWith(".log"))?.path ?? "";
  nodes.change(left, log, (bytes) => void bytes.writeUInt8(bytes.readUInt8(bytes.length - 1) ^ 1, bytes.length - 1));
  const { asked } = await run(left, {});
  expect(asked.join()).toContain("cannot be read after entry");
  await nodes.boot(left);
  await nodes.commit("d");
  expect(left.machine.texts).toEqual(["a", "b", "d"]);
  expect(lost).toHaveLength(2);
});

test("a node without quorum data is rejected, and so is a command with no unambiguous data location", async () => {
  nodes = Nodes.make(1);
  const [node] = nodes.nodes as [TestNode];
  await expect(run(node, {})).rejects.toThrow("does not exist");
  await expect(run(node, { config: ["x"] })).rejects.toThrow("either --config");
});
