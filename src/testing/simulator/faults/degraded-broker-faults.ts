/** Faults that leave a broker running and registered, and last long enough for leadership to move. */
import { BROKER_PORT } from "../cluster/node.js";
import { drawn, type FaultInjector, logUniform, someNodes } from "./fault-context.js";

/** Every fsync takes `syncMs` longer. */
export const diskDegraded: FaultInjector = {
  effects: ["disk-slow"],
  draw: drawn(30_000, 60_000, someNodes, (seeded) => ({ syncMs: logUniform(seeded, 700, 2_000) })),
  inject: (stage) => {
    const change = { syncMs: stage.number("syncMs", 2_000) };
    for (const id of stage.fault.nodes) stage.onEnd(stage.activeFaults.disk(id, change));
  },
};

/** A firewall drops the traffic of other brokers to the broker port. Clients and controllers are not affected. */
export const portBlocked: FaultInjector = {
  effects: ["bytes-held"],
  draw: drawn(20_000, 50_000, someNodes),
  inject: ({ sim, cluster, here, fault, activeFaults, onEnd }) => {
    const nodes = new Set(cluster.nodes.map(({ machine }) => machine.name));
    const endMs = sim.nowMs + fault.forMs;
    onEnd(
      activeFaults.messages(({ port, from, to, dialler }) => {
        const listener = from === dialler ? to : from;
        const isBlocked = port === BROKER_PORT && nodes.has(dialler) && dialler !== listener && here.includes(listener);
        return isBlocked ? Math.max(0, endMs - sim.nowMs) : 0;
      }),
    );
  },
};
