/** Faults of the ZooKeeper ensemble: of one, several or all members. */
import { drawn, type FaultInjector, someNodes } from "./fault-context.js";
import { bothWays } from "./network-faults.js";
import { freeze, kill, powerLoss } from "./node-faults.js";

export const killed: FaultInjector = { ...kill, of: "ensemble", draw: drawn(100, 10_000, someNodes) };
export const withoutPower: FaultInjector = { ...powerLoss, of: "ensemble", draw: drawn(100, 10_000, someNodes) };
export const frozen: FaultInjector = {
  ...freeze,
  of: "ensemble",
  draw: drawn(100, 15_000, someNodes, (seeded) => ({ what: seeded.pick(["process", "machine"]) })),
};

/** Isolates ensemble members from each other, and also from the brokers if `brokers` is set. */
export const isolated: FaultInjector = {
  of: "ensemble",
  effects: ["bytes-held", "dial-unanswered"],
  draw: drawn(100, 15_000, someNodes, (seeded) => ({ brokers: seeded.chance(0.5) })),
  inject: (stage) => {
    const { ensemble, nodes } = stage.cluster;
    const others = [...ensemble, ...(stage.flag("brokers") ? nodes : [])].map((host) => host.machine.name);
    for (const name of stage.here)
      stage.onEnd(stage.activeFaults.links(bothWays([name], others), { state: "black-hole" }));
  },
};
