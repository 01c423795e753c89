import { expect, test } from "vitest";
import { nodeId } from "../../../src/platform/base/branded-id-types.js";
import { IdentityError, openIdentity, writeIdentity } from "../../../src/controller/raft/store/meta-properties.js";
import { Simulation } from "../../../src/testing/sim-host/simulation.js";

test("any flipped bit in meta.properties is rejected, since a node that lost only its cluster id could vote twice", async () => {
  const sim = new Simulation({ seed: 1, guarded: false });
  const machine = sim.machine("n1");
  const world = machine.start().world({ role: "controller" });
  const path = "/data/quorum/meta.properties";
  await sim.drive(async () => {
    const identity = { ...(await openIdentity(world, "quorum", nodeId(1))), clusterId: "yTbuAZWTHje_DSloKMcnUw" };
    const bytes = () => machine.disk.durable(path)?.length ?? 0;
    await writeIdentity(world, "quorum", identity);
    for (let position = 0; position < bytes(); position++) {
      machine.disk.flipBit(path, position, position % 8);
      await expect(openIdentity(world, "quorum", nodeId(1)), `byte ${position}`).rejects.toThrow(IdentityError);
      machine.disk.flipBit(path, position, position % 8);
    }
    expect((await openIdentity(world, "quorum", nodeId(1))).directoryId).toBe(identity.directoryId);
  });
});
