/** Power failures: unsynced data is lost, and the other nodes may get no notification that the connections are gone. */
import { sleep } from "../commands.js";
import { CLIENTS, cut } from "../network.js";
import { all, type Fault, type FaultInjector, one, type Scene, two } from "./fault-injector.js";
import { serve } from "./processes.js";

/** The disks are left unmounted. */
async function darken({ cluster }: Scene, { nodes }: Fault): Promise<void> {
  const dark = nodes.map((id) => cluster.node(id));
  // Freeze the processes first, so that none keeps running after its disk has lost power.
  for (const node of dark) node.signal("SIGSTOP");
  await Promise.all(dark.map(({ disk }) => disk.losePower()));
  await Promise.all(dark.map((node) => node.kill()));
  await Promise.all(dark.map(({ disk }) => disk.unmount()));
}

export async function losePower(scene: Scene, fault: Fault): Promise<string> {
  const { cluster } = scene;
  const {
    nodes,
    forMs,
    with: { silent },
  } = fault;
  const others = [...cluster.nodes.map(({ host }) => host), CLIENTS];
  const light =
    silent === true ? await cut(nodes.map((node) => ({ node, from: others, to: others, how: "drop" }))) : null;
  await darken(scene, fault);
  await sleep(forMs);
  await light?.();
  await Promise.all(nodes.map((id) => cluster.node(id).disk.mount()));
  await serve(cluster, nodes);
  return `disk shut down, process gone${silent === true ? ", connections silent" : ""}`;
}

/** Repeated power failures, each while the node is still recovering from the previous one. */
async function flicker(scene: Scene, fault: Fault): Promise<string> {
  const times = Number(fault.with["times"]);
  for (let i = 0; i < times; i++) {
    const struck = fault.nodes.map((id) => scene.cluster.node(id));
    await darken(scene, fault);
    await Promise.all(struck.map(({ disk }) => disk.mount()));
    for (const node of struck) node.launch();
    await sleep(fault.forMs * (0.5 + i / times));
  }
  await serve(scene.cluster, fault.nodes);
  return `lost power ${times} times while it started`;
}

const silent = { with: (draws: Parameters<FaultInjector["nodes"]>[0]) => ({ silent: draws.chance(0.5) }) };

export const POWER_FAULTS: readonly FaultInjector[] = [
  {
    name: "power-loss",
    lane: "machines",
    needs: ["disk images", "nftables"],
    forMs: [0, 4_000],
    afterMs: 3_500,
    nodes: one,
    ...silent,
    inject: losePower,
  },
  {
    name: "power-flickers",
    lane: "machines",
    needs: ["disk images"],
    forMs: [100, 1_200],
    afterMs: 5_000,
    nodes: two,
    with: (draws) => ({ times: 2 + draws.below(3) }),
    inject: flicker,
  },
  {
    name: "power-loss-all",
    lane: "machines",
    needs: ["disk images", "nftables"],
    forMs: [0, 1_000],
    afterMs: 7_000,
    nodes: all,
    ...silent,
    inject: losePower,
  },
];
