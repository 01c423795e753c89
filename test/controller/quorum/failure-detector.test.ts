/** What connection probes prove about a broker whose session has ended. */
import { expect, test } from "vitest";
import { nodeId } from "../../../src/platform/base/branded-id-types.js";
import { FailureDetector } from "../../../src/controller/coordination/failure-detector/failure-detector.js";
import type { ClusterImage } from "../../../src/controller/metadata/image-implementation.js";
import { TestNet } from "./world.js";

test.each([
  ["both the broker's port and its voter go down", { port: true, vote: true }, ["refused"]],
  ["only the broker's port closes", { port: true, vote: false }, []],
  ["only the broker's voter goes down", { port: false, vote: true }, []],
])(
  "after one accepted probe, a broker is declared dead only if its port and voter are both down: %s",
  async (_, ends, expected) => {
    const net = new TestNet();
    const deaths: string[] = [];
    let isGone = false;
    const detector = new FailureDetector(net.node("c").world, {
      image: () => ({ broker: () => ({ epoch: 1n, fenced: false }) }) as unknown as ClusterImage,
      leaseMs: () => 3_000,
      addresses: () => [{ host: "b", port: 1 }],
      vote: { silentMs: () => null, timeoutMs: () => 500, isGone: () => isGone },
      onSuspect: () => undefined,
      onDead: (_id, _epoch, how) => void deaths.push(how),
    });
    net.open.add("b:1");
    detector.onSessionLost(nodeId(1), 1n);
    await net.until(() => net.dials === 1, 50, "a dial");
    if (ends.port) net.open.clear();
    isGone = ends.vote;
    await net.run(100);
    expect(deaths).toEqual(expected);
  },
);
