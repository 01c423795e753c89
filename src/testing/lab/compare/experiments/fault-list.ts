/** The injectable faults. Each selects its target when it starts, because the controller may have moved. */
import { betweenNodes, fromService, wholeMachine, WAYS, type Way } from "../network-partitions.js";
import { until, type Trial } from "../experiment-context.js";
import type { Cut } from "../tcp-relay.js";
import type { Written } from "./producer-workload.js";

export interface Fault {
  /** The fault's name on the command line. */
  readonly id: string;
  readonly name: string;
  /**
   * Whether the fault is a network partition, which requires relays. Other faults run without relays, because a relay
   * would accept connections that a dead node's own port would refuse.
   */
  readonly isCut?: true;
  /** Whether the fault targets ZooKeeper, and is therefore skipped in Raft mode. */
  readonly isOfService?: true;
  /** Injects the fault, and returns a function that ends it. */
  start(trial: Trial, written: Written): Promise<() => Promise<void>>;
}

const TIMEOUT = { withinMs: 60_000 };

function cut(id: string, name: string, links: (trial: Trial, written: Written) => Promise<readonly Cut[]>): Fault {
  return {
    id,
    name,
    isCut: true,
    async start(trial, written) {
      const { cuts } = written.cluster;
      cuts.set(await links(trial, written));
      return async () => cuts.set([]);
    },
  };
}

export function cutsOf(way: Way): readonly Fault[] {
  const suffix = way === "both ways" ? "" : `-${way}`;
  return [
    cut(`broker-cut${suffix}`, `broker cut off from the coordination service, ${way}`, async (trial, written) =>
      fromCoordination(trial, written, await otherBroker(trial, written), way),
    ),
    cut(`broker-controller-cut${suffix}`, `broker cut off from the controller, ${way}`, async (trial, written) => {
      const controller = await controllerOf(trial, written);
      return betweenNodes(await otherBroker(trial, written), [controller], way);
    }),
    cut(`controller-cut${suffix}`, `controller cut off from the coordination service, ${way}`, async (trial, written) =>
      fromCoordination(trial, written, await controllerOf(trial, written), way),
    ),
  ];
}

/** Isolates a node from ZooKeeper or, in Raft mode, from the other controllers. */
function fromCoordination({ service }: Trial, { cluster }: Written, id: number, way: Way): readonly Cut[] {
  if (service.servers.length > 0) return fromService(id, way);
  return betweenNodes(
    id,
    cluster.controllerIds.filter((one) => one !== id),
    way,
  );
}

/** Isolates a node from all servers. Clients can still reach it. */
function machineCut(name: string, target: typeof otherBroker): Fault {
  return cut(`${name}-machine-cut`, `${name}\u2019s machine cut off from all servers`, async (trial, written) =>
    wholeMachine(await target(trial, written), written.cluster.ids),
  );
}

/** The node is restarted at the end of the fault. */
function killed(name: string, target: typeof otherBroker): Fault {
  return {
    id: `${name}-killed`,
    name: `${name} killed`,
    async start(trial, written) {
      const { cluster } = written;
      const id = await target(trial, written);
      await cluster.process(id).kill();
      return async () => {
        cluster.launch(id);
        await cluster.ready();
      };
    },
  };
}

function frozen(name: string, target: typeof otherBroker): Fault {
  return {
    id: `${name}-frozen`,
    name: `${name} frozen`,
    async start(trial, written) {
      const process = written.cluster.process(await target(trial, written));
      process.signal("SIGSTOP");
      return async () => void process.signal("SIGCONT");
    },
  };
}

const NODE_FAULTS: readonly Fault[] = [
  killed("broker", otherBroker),
  frozen("broker", otherBroker),
  killed("controller", controllerOf),
  frozen("controller", controllerOf),
];

export const SERVICE_FAULTS: readonly Fault[] = [
  {
    id: "service-leader-killed",
    name: "coordination service killed, its leader alone",
    isOfService: true,
    async start({ service }) {
      await service.killLeader();
      return () => service.restart();
    },
  },
  {
    id: "service-killed",
    name: "coordination service killed, all servers",
    isOfService: true,
    async start({ service }) {
      await service.kill();
      return () => service.restart();
    },
  },
  {
    id: "service-frozen",
    name: "coordination service frozen, all servers",
    isOfService: true,
    async start({ service }) {
      service.signal("SIGSTOP");
      return async () => service.signal("SIGCONT");
    },
  },
];

const POWER_LOSS: Fault = {
  id: "everything-killed",
  name: "everything killed at once",
  async start({ service }, { cluster }) {
    await Promise.all([service.kill(), ...cluster.ids.map((id) => cluster.process(id).kill())]);
    return async () => {
      for (const id of cluster.ids) cluster.launch(id);
      await Promise.all([service.restart(), cluster.ready()]);
    };
  },
};

export const FAULTS: readonly Fault[] = [
  ...NODE_FAULTS,
  ...SERVICE_FAULTS,
  POWER_LOSS,
  machineCut("broker", otherBroker),
  machineCut("controller", controllerOf),
  ...WAYS.flatMap(cutsOf),
];

function controllerOf({ lab }: Trial, { cluster }: Written): Promise<number> {
  return until(lab.world, TIMEOUT, "a controller is active", () => cluster.controller);
}

/** Returns a broker that does not host the active controller. Every broker leads one of the test partitions. */
async function otherBroker(trial: Trial, written: Written): Promise<number> {
  const controller = await controllerOf(trial, written);
  return written.cluster.brokerIds.find((id) => id !== controller) ?? 0;
}
