import { describe, expect, test } from "vitest";
import { nodeId, uuid } from "../../../src/platform/base/branded-id-types.js";
import { decideBootstrap, type BootstrapRules } from "../../../src/controller/raft/bootstrap-decision.js";
import type { Hello } from "../../../src/controller/raft/wire.js";

const hello = (id: number, over: Partial<Hello> = {}): Hello => ({
  clusterId: "",
  nodeId: nodeId(id),
  directoryId: uuid(`dir${String(id).padStart(19, "0")}`),
  starts: 1,
  expected: "1,2,3",
  reads: 0,
  parts: true,
  ...over,
});
const peers = [1, 2, 3].map(nodeId);
const heard = (...hellos: Hello[]) => new Map(hellos.map((one) => [one.nodeId, one]));

describe("bootstrapping", () => {
  test("a single node bootstraps immediately", () => {
    expect(decideBootstrap(hello(1, { expected: "1" }), [nodeId(1)], heard())).toEqual({ do: "bootstrap" });
  });

  test("the node with the lowest id bootstraps, once all nodes have reported that they are empty", () => {
    expect(decideBootstrap(hello(1), peers, heard(hello(2)))).toEqual({ do: "wait", missing: [3] });
    expect(decideBootstrap(hello(1), peers, heard(hello(2), hello(3)))).toEqual({ do: "bootstrap" });
    expect(decideBootstrap(hello(2), peers, heard(hello(1), hello(3)))).toEqual({ do: "wait", missing: [] });
  });

  test("every node, even the lowest, joins a peer's existing cluster without waiting for the other peers", () => {
    expect(decideBootstrap(hello(1), peers, heard(hello(3, { clusterId: "c" })))).toEqual({
      do: "join",
      clusterId: "c",
    });
  });

  test("conflicting cluster ids or voter lists are rejected, with both in the error", () => {
    expect(
      decideBootstrap(hello(1), peers, heard(hello(2, { clusterId: "c" }), hello(3, { clusterId: "d" }))),
    ).toMatchObject({ do: "refuse", reason: expect.stringContaining("c, d") });
    expect(decideBootstrap(hello(1), peers, heard(hello(2), hello(3, { expected: "1,3" })))).toMatchObject({
      do: "refuse",
      reason: expect.stringContaining("1,3"),
    });
  });

  describe("the data of an earlier cluster", () => {
    const holding = (clusterId: string | null): BootstrapRules => ({
      mayBootstrap: true,
      others: [],
      unasked: [],
      earlierData: { clusterId, evidence: "/data has logs" },
    });

    test("prevents bootstrapping, on whichever voter it is", () => {
      expect(decideBootstrap(hello(1), peers, heard(hello(2), hello(3)), holding(null))).toMatchObject({
        do: "refuse",
        reason: expect.stringMatching(/^\/data has logs, .*kontiki quorum recover/),
      });
      expect(decideBootstrap(hello(1), peers, heard(hello(2), hello(3, { hasEarlierData: true })))).toMatchObject({
        do: "refuse",
        reason: expect.stringMatching(/^node 3 has the data of an existing cluster/),
      });
    });

    test("lets its node wait for a voter that may have the metadata", () => {
      expect(decideBootstrap(hello(1), peers, heard(hello(2)), holding("c"))).toEqual({ do: "wait", missing: [3] });
    });

    test.each([
      ["c", "join"],
      [null, "join"],
      ["d", "refuse"],
    ])("with cluster id %s makes its node %s cluster c", (clusterId, decision) => {
      expect(decideBootstrap(hello(1), peers, heard(hello(3, { clusterId: "c" })), holding(clusterId)).do).toBe(
        decision,
      );
    });
  });

  describe("a second cluster is never bootstrapped", () => {
    const numbered = (ids: readonly number[]) => ({ list: ids.map(nodeId), expected: ids.join(",") });
    const ask = (
      self: number,
      { list, expected }: ReturnType<typeof numbered>,
      others: readonly Hello[],
      rules: Partial<BootstrapRules> = {},
    ) =>
      decideBootstrap(hello(self, { expected }), list, heard(...others), {
        mayBootstrap: true,
        others: others.map((one) => one.nodeId),
        unasked: [],
        ...rules,
      });
    const [one, three, five] = [numbered([0]), numbered([0, 1, 2]), numbered([0, 1, 2, 3, 4])];

    test("by a wiped node 0 whose peers live", () => {
      expect(ask(0, three, [])).toEqual({ do: "wait", missing: [1, 2] });
      expect(ask(0, three, [hello(1, { clusterId: "c" })])).toEqual({ do: "join", clusterId: "c" });
    });

    test("by wiped nodes 0, 1 and 2 of five, isolated from the two intact nodes", () => {
      for (const self of [0, 1, 2])
        expect(
          ask(
            self,
            five,
            [0, 1, 2].filter((id) => id !== self).map((id) => hello(id, { expected: five.expected })),
          ),
        ).toEqual({ do: "wait", missing: [3, 4] });
    });

    test("by node 0 of a quorum that grew from one to three, or shrank from three to one", () => {
      expect(ask(0, three, [hello(1, { expected: "0" }), hello(2, { expected: "0", clusterId: "c" })])).toEqual({
        do: "join",
        clusterId: "c",
      });
      expect(ask(0, one, [], { unasked: [nodeId(1), nodeId(2)] })).toEqual({ do: "wait", missing: [1, 2] });
      expect(ask(0, one, [hello(2, { clusterId: "c" })], { unasked: [nodeId(1)] })).toEqual({
        do: "join",
        clusterId: "c",
      });
      expect(ask(0, one, [hello(2, { expected: "0" })])).toEqual({ do: "bootstrap" }); // node 2 is empty too
    });

    test("if the settings say that a cluster exists", () => {
      expect(ask(0, one, [], { mayBootstrap: false })).toEqual({ do: "wait", missing: [] });
      expect(
        ask(
          0,
          three,
          [1, 2].map((id) => hello(id, { expected: "0,1,2" })),
          { mayBootstrap: false },
        ),
      ).toEqual({ do: "wait", missing: [] });
      expect(ask(0, three, [hello(1, { clusterId: "c" })], { mayBootstrap: false })).toEqual({
        do: "join",
        clusterId: "c",
      });
    });

    test("by a node that is not an initial voter", () => {
      expect(ask(4, three, [])).toEqual({ do: "wait", missing: [0, 1, 2] });
      expect(ask(4, one, [hello(0, { expected: "0" })])).toEqual({ do: "wait", missing: [] });
      expect(ask(4, one, [hello(0, { expected: "0", clusterId: "c" })])).toEqual({ do: "join", clusterId: "c" });
    });
  });

  test("in response to a hello from an unknown node", () => {
    expect(decideBootstrap(hello(1), peers, heard(hello(2), hello(9)))).toEqual({ do: "wait", missing: [3] });
    expect(decideBootstrap(hello(1), peers, heard(hello(2), hello(9, { clusterId: "evil" })))).toEqual({
      do: "wait",
      missing: [3],
    });
  });
});
