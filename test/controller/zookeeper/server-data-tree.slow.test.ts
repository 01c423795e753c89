/** Compares the data tree with a minimal model: a map from paths to znodes, copied before each transaction. */
import { expect, test } from "vitest";
import { SeededRandom } from "../../../src/testing/sim-host/seeded-random.js";
import { DataTree } from "../../../src/controller/zookeeper/server/data-tree.js";
import { readSnapshot, snapshotBlocks } from "../../../src/controller/zookeeper/server/snapshot.js";
import type { Change, ZkError } from "../../../src/controller/zookeeper/wire/messages.js";

interface Plain {
  readonly data: string;
  readonly version: number;
  readonly creates: number;
  readonly owner: bigint;
}

const EMPTY: Plain = { data: "", version: 0, creates: 0, owner: 0n };

class Model {
  nodes = new Map<string, Plain>(
    ["/", "/zookeeper", "/zookeeper/config", "/zookeeper/quota"].map((path) => [path, EMPTY]),
  );

  children(path: string): string[] {
    const below = path === "/" ? "/" : `${path}/`;
    return [...this.nodes.keys()]
      .filter((other) => other !== "/" && other.startsWith(below) && !other.slice(below.length).includes("/"))
      .map((other) => other.slice(below.length))
      .sort();
  }

  transact(changes: readonly Change[], sessionId: bigint): readonly (ZkError | null)[] | null {
    const before = new Map(this.nodes);
    for (const [at, change] of changes.entries()) {
      const error = this.#change(change, sessionId);
      if (error === null) continue;
      this.nodes = before;
      return changes.map((_, i) => (i < at ? null : i === at ? error : "runtime-inconsistency"));
    }
    return null;
  }

  end(sessionId: bigint): void {
    for (const [path, node] of [...this.nodes]) if (node.owner === sessionId) this.nodes.delete(path);
  }

  #change(change: Change, sessionId: bigint): ZkError | null {
    const node = this.nodes.get(change.path);
    if (change.kind === "create") {
      const parentPath = change.path.replace(/\/[^/]*$/, "") || "/";
      const parent = this.nodes.get(parentPath);
      if (parent === undefined) return "no-node";
      const path = change.sequential ? change.path + String(parent.creates).padStart(10, "0") : change.path;
      if (this.nodes.has(path)) return "node-exists";
      if (parent.owner !== 0n) return "no-children-for-ephemerals";
      this.nodes.set(parentPath, { ...parent, creates: parent.creates + 1 });
      const data = Buffer.from(change.data).toString();
      this.nodes.set(path, { ...EMPTY, data, owner: change.ephemeral ? sessionId : 0n });
      return null;
    }
    if (node === undefined) return "no-node";
    if (change.version !== -1 && change.version !== node.version) return "bad-version";
    if (change.kind === "delete") {
      if (this.children(change.path).length > 0) return "not-empty";
      this.nodes.delete(change.path);
    } else if (change.kind === "setData") {
      this.nodes.set(change.path, { ...node, data: Buffer.from(change.data).toString(), version: node.version + 1 });
    }
    return null;
  }
}

/** Uses few distinct names, so that transactions conflict. */
function drawChange(random: SeededRandom): Change {
  const depth = 1 + random.below(3);
  const path = Array.from({ length: depth }, () => `/${random.pick(["a", "b", "c"])}`).join("");
  const version = random.chance(0.3) ? random.below(4) : -1;
  const data = new Uint8Array(Buffer.from(`d${random.below(100)}`));
  const kind = random.pick(["create", "create", "create", "delete", "setData", "check"] as const);
  if (kind === "create") return { kind, path, data, ephemeral: random.chance(0.3), sequential: random.chance(0.2) };
  return kind === "setData" ? { kind, path, data, version } : { kind, path, version };
}

function plain(tree: DataTree): Map<string, Plain> {
  return new Map(
    tree.nodes().map((node) => {
      const { data, version, creates, owner } = node;
      return [node.path, { data: Buffer.from(data).toString(), version, creates, owner }];
    }),
  );
}

test.each(Array.from({ length: 20 }, (_, i) => i + 1))("the data tree matches its model, seed %i", async (seed) => {
  const random = SeededRandom.from(seed);
  const model = new Model();
  let tree = new DataTree();
  for (let zxid = 1n; zxid <= 400n; zxid++) {
    const sessionId = BigInt(1 + random.below(3));
    if (random.chance(0.02)) {
      model.end(sessionId);
      tree.endSession(sessionId, zxid);
    } else {
      const changes = Array.from({ length: random.chance(0.4) ? 2 + random.below(3) : 1 }, () => drawChange(random));
      const errors = model.transact(changes, sessionId);
      const { outcome, events } = tree.transact(changes, { zxid, timeMs: Number(zxid), sessionId });
      expect(outcome.ok ? null : outcome.errors).toEqual(errors);
      expect(events.length === 0 || outcome.ok).toBe(true);
    }
    if (random.chance(0.02)) {
      const blocks = [...snapshotBlocks({ zxid, sessions: [], nodes: tree.nodes() })];
      const restored = await readSnapshot(oneByOne(blocks));
      expect(restored.nodes).toEqual(tree.nodes());
      tree = new DataTree(restored.nodes);
    }
    expect(plain(tree)).toEqual(model.nodes);
  }
  for (const path of model.nodes.keys()) {
    const node = tree.node(path);
    expect([...tree.children(path)].sort()).toEqual(model.children(path));
    if (node !== undefined) expect(tree.stat(node).numChildren).toBe(model.children(path).length);
  }
  const ephemerals = [...model.nodes.values()].filter((node) => node.owner !== 0n).length;
  expect(tree.ephemeralCount).toBe(ephemerals);
});

async function* oneByOne(blocks: readonly Uint8Array[]): AsyncGenerator<Uint8Array> {
  for (const block of blocks) yield await Promise.resolve(block);
}

test("a znode of the maximum size round-trips through a snapshot, whose blocks stay below their limit", async () => {
  const tree = new DataTree();
  const data = new Uint8Array((1 << 20) - 100).fill(7);
  const context = { zxid: 1n, timeMs: 1, sessionId: 1n };
  for (const path of ["/x", "/y"])
    tree.transact([{ kind: "create", path, data, ephemeral: false, sequential: false }], context);
  const blocks = [...snapshotBlocks({ zxid: 1n, sessions: [], nodes: tree.nodes() })];
  expect(Math.max(...blocks.map((block) => block.length))).toBeLessThanOrEqual(1 << 20);
  const { nodes } = await readSnapshot(oneByOne(blocks));
  for (const path of ["/x", "/y"]) {
    const restored = nodes.find((node) => node.path === path)?.data ?? new Uint8Array(0);
    expect(Buffer.compare(restored, data)).toBe(0);
  }
});

test.each(["", "a", "/a/", "//a", "/a//b", "/.", "/a/..", "/a\u0000", "/a\u007f"])("%j is an invalid path", (path) => {
  const change: Change = { kind: "create", path, data: new Uint8Array(0), ephemeral: false, sequential: false };
  const tree = new DataTree();
  tree.transact([{ ...change, path: "/a" }], { zxid: 1n, timeMs: 1, sessionId: 1n });
  const { outcome } = tree.transact([change], { zxid: 2n, timeMs: 2, sessionId: 1n });
  expect(outcome).toEqual({ ok: false, errors: ["bad-arguments"] });
});
