/** Faults that stall without an error: a hung disk, a suspended machine, a delayed controller response. */
import { SESSION } from "../../../controller/coordination/broker-controller-messages.js";
import { CONTROLLER_PORT } from "../cluster/node.js";
import { drawn, type FaultInjector, oneNode } from "./fault-context.js";

/** The disk of one log directory hangs, while the node's other disks work. */
export const directoryStalled: FaultInjector = {
  effects: ["disk-stalled"],
  draw: drawn(2_000, 20_000, oneNode, (seeded) => ({ folder: seeded.below(2) })),
  inject: (stage) => {
    for (const id of stage.fault.nodes) {
      const { logDirs } = stage.cluster.node(id);
      const path = logDirs[stage.number("folder", 0) % logDirs.length];
      if (path !== undefined) stage.onEnd(stage.activeFaults.stallVolume(id, path));
    }
  },
};

export const suspend: FaultInjector = {
  effects: ["frozen"],
  draw: drawn(1_000, 15_000, oneNode),
  inject: (stage) => {
    for (const host of stage.hosts) stage.onEnd(stage.activeFaults.freeze(host, "suspend"));
  },
};

/** The next response that a remote controller sends to the broker, usually to a heartbeat, is late by `forMs`. */
export const lateHeartbeat: FaultInjector = {
  effects: ["bytes-held"],
  draw: drawn(1_000, 4_000, oneNode),
  inject: ({ here, fault, activeFaults, onEnd }) => {
    const waiting = new Set(here);
    onEnd(
      activeFaults.messages(({ port, hello, from, to, dialler }) =>
        port === CONTROLLER_PORT && hello === SESSION && from !== dialler && waiting.delete(to) ? fault.forMs : 0,
      ),
    );
  },
};
