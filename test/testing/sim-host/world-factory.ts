/** The simulator's World factory: one machine, on which each World is a separate process, as with the Node factory. */
import { Simulation, type SimulationOptions } from "../../../src/testing/sim-host/simulation.js";
import type { SimWorld } from "../../../src/testing/sim-host/sim-world.js";
import type { MakeWorldFactory, WorldFactory } from "../../platform/conformance/world-factory.js";
import type { RpcWorlds } from "../../platform/conformance/rpc.js";

export interface SimWorldFactory extends WorldFactory {
  world(options?: { readonly disk?: string }): Promise<SimWorld>;
  readonly sim: Simulation;
}

/**
 * The globals are not guarded, because the suites themselves use randomness and the real clock (through fast-check).
 */
export function simWorldFactory(options: SimulationOptions): SimWorldFactory {
  const sim = new Simulation({ guarded: false, ...options });
  let worlds = 0;
  return {
    sim,
    world: ({ disk = `disk-${worlds}` } = {}) =>
      Promise.resolve(
        sim
          .machine("host")
          .start({ name: `w${worlds++}` })
          .world({ role: "test", root: `/${disk}` }),
      ),
    run: (work) => sim.drive(work),
    end: () => Promise.resolve(sim.end()),
  };
}

export const makeSim =
  (seed: number): MakeWorldFactory =>
  () =>
    Promise.resolve(simWorldFactory({ seed }));

/**
 * @param where where the client runs: on another machine, in another process on this machine, or in the server's
 * process
 */
export function simRpcWorldFactory(
  seed: number,
  where: "another machine" | "another process" | "the same process",
): () => Promise<RpcWorlds> {
  return () => {
    const sim = new Simulation({ guarded: false, seed });
    const host = sim.machine("n1");
    const node = host.start({ rpcPort: 9093, endsTogether: false });
    const server = node.world({ role: "server" });
    const other =
      where === "another machine" ? sim.machine("n2").start() : where === "another process" ? host.start() : node;
    return Promise.resolve({
      server,
      client: other.world({ role: "client" }),
      address: { host: where === "another machine" ? "n1" : "127.0.0.1", port: 9093 },
      ...(where === "another machine" ? { clientHost: "n2" } : {}),
      nobody: { host: where === "another machine" ? "n1" : "127.0.0.1", port: 9 },
      run: (work) => sim.drive(work),
      end: () => Promise.resolve(sim.end()),
    });
  };
}
