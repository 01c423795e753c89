/** The unmodified production roles on simulated machines bootstrap a cluster and recover from power losses. */
import { expect, test } from "vitest";
import { initCodecs } from "../../../src/protocol/records/compression-codecs.js";
import { Simulation } from "../../../src/testing/sim-host/simulation.js";
import { SimCluster } from "../../../src/testing/simulator/cluster/cluster.js";

test.each([1, 2, 3])(
  "a cluster bootstraps, survives power loss on one and on all nodes, and is deterministic, seed %i",
  async (seed) => {
    await initCodecs();
    const life = async () => {
      const sim = new Simulation({ seed });
      const cluster = new SimCluster(sim, { nodes: 3, settings: {} });
      const ready = () => cluster.nodes.filter((node) => node.isUp && node.current?.broker?.isReady() === true).length;
      const all = () => ready() === 3;
      cluster.start();
      expect(await sim.run(30_000, { stopWhen: all })).toBe("stopped");
      cluster.node(1).machine.powerLoss();
      sim.at(sim.nowMs + 5_000, () => cluster.node(1).start());
      expect(await sim.run(sim.nowMs + 60_000, { stopWhen: all })).toBe("stopped");
      sim.at(sim.nowMs + 1_000, () => cluster.nodes.forEach((node) => node.machine.powerLoss()));
      for (const [i, node] of cluster.nodes.entries()) sim.at(sim.nowMs + 2_000 + 500 * i, () => node.start());
      await sim.run(sim.nowMs + 1_500);
      expect(ready()).toBe(0);
      expect(await sim.run(sim.nowMs + 60_000, { stopWhen: all })).toBe("stopped");
      await sim.run(sim.nowMs + 30_000);
      expect(all()).toBe(true);
      expect(cluster.failures).toEqual([]);
      const facts = { trace: sim.trace.hash(), disks: sim.diskHash() };
      sim.end();
      return facts;
    };
    expect(await life()).toEqual(await life());
  },
);
