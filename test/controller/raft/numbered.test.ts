/**
 * Nodes whose addresses derive from their ids: the quorum grows and shrinks without changes to any node's settings, and
 * no node bootstraps a second cluster.
 */
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { nodeId } from "../../../src/platform/base/branded-id-types.js";
import type { QuorumConfig } from "../../../src/controller/raft/quorum-interfaces.js";
import { Nodes, type TestNode } from "./nodes.js";

describe("a quorum configured by voter count", () => {
  let nodes: Nodes;
  beforeEach(() => void (nodes = Nodes.make(5)));
  afterEach(() => nodes.end());

  /** Expects nodes 1 to `size`. Nodes with other ids also have an address. */
  const sized = (size: number, more: Partial<QuorumConfig> = {}): Partial<QuorumConfig> => ({
    peers: nodes.peers.slice(0, size),
    controllerAt: (id) => nodes.peers.find((peer) => peer.id === id) ?? null,
    ...more,
  });
  const node = (id: number): TestNode => nodes.nodes[id - 1] as TestNode; // five nodes exist
  const standing = (id: number) => node(id).quorum.status().standing;
  const clusters = () => [...new Set(nodes.up.map((one) => one.quorum.status().clusterId))];
  const change = async (kind: "promote" | "remove-voter", id: number) => {
    await nodes.until(`${kind} ${id}`, () => nodes.leader() !== null);
    for (;;) {
      const result = await nodes
        .leader()
        ?.quorum.changeVoters({ kind, id: nodeId(id), directoryId: node(id).quorum.status().directoryId });
      if (result?.ok === true) return;
      await nodes.sim.sleep(10);
    }
  };
  const wipe = (id: number) => {
    nodes.kill(node(id));
    node(id).host.disk.wipe();
  };

  test("a node that started alone admits later nodes as learners, and a node beyond the count stays a learner", async () => {
    await nodes.boot(node(1), sized(1));
    await nodes.commit("a");
    for (const id of [2, 3]) await nodes.boot(node(id), sized(3));
    await nodes.boot(node(5), sized(3)); // simulates a pod that is about to be removed
    await nodes.commit("b");
    await nodes.until("they are learners", () => [2, 3, 5].every((id) => standing(id) === "learner"));
    for (const id of [2, 3]) await change("promote", id);
    const { voters, learners, notes } = node(1).quorum.status();
    expect([voters.map((one) => [one.id, one.host]), learners.map((one) => one.id), notes]).toEqual([
      [1, 2, 3].map((id) => [id, node(id).host.name]),
      [5],
      [],
    ]);
    nodes.kill(node(1)); // the other nodes know each other by now
    await nodes.commit("c");
    expect(node(5).machine.texts).toEqual(["a", "b", "c"]);
  });

  test("the wiped first node of a resized quorum joins it instead of bootstrapping", async () => {
    await nodes.boot(node(1), sized(1));
    for (const id of [2, 3]) await nodes.boot(node(id), sized(3));
    await nodes.commit("a");
    for (const id of [2, 3]) await change("promote", id);
    const [cluster] = clusters();
    wipe(1);
    await nodes.boot(node(1), sized(3, { replaceAfterMs: 300 }));
    await nodes.commit("b");
    expect(clusters()).toEqual([cluster]);

    wipe(1);
    await nodes.boot(node(1), sized(1)); // as if the other nodes' pods were about to be removed
    await nodes.commit("c");
    expect([clusters(), node(1).machine.texts]).toEqual([[cluster], ["a", "b", "c"]]);
  });

  test("no node bootstraps if the settings say that a cluster exists, and all join the node that has it", async () => {
    for (const id of [1, 2, 3]) await nodes.boot(node(id), sized(3, { mayBootstrap: false }));
    await nodes.until("they have met", () =>
      node(1).quorum.status().awaits?.includes("start with kontiki.quorum.found=true"),
    );
    await nodes.until("and no other way", () =>
      node(2).quorum.status().awaits?.includes("no reachable node belongs to a cluster"),
    );
    expect(clusters()).toEqual([""]);
    await nodes.stop(node(1));
    await nodes.boot(node(1), sized(3));
    await nodes.commit("a");
    expect(clusters()).toHaveLength(1);
  });

  test("a removed voter stays a learner across a restart, and is dropped once it is offline", async () => {
    await nodes.boot(node(1), sized(1));
    await nodes.boot(node(2), sized(3));
    await nodes.commit("a");
    await change("promote", 2);
    await change("remove-voter", 2);
    nodes.kill(node(2));
    await nodes.boot(node(2), sized(1));
    await nodes.commit("b");
    expect(standing(2)).toBe("learner");
    const { directoryId } = node(2).quorum.status();
    nodes.kill(node(2));
    await nodes.until("its streams have ended", () => node(1).quorum.inspect().openStreams === 0);
    expect(await node(1).quorum.changeVoters({ kind: "remove-learner", id: nodeId(2), directoryId })).toMatchObject({
      ok: true,
    });
    await nodes.commit("c");
    expect(node(1).quorum.status().learners).toEqual([]);
  });
});
