import type { ProcessConfig } from "../../../node/process-config.js";
import { patienceMs, undisputedMs } from "../../../controller/coordination/failure-detector/silence.js";
import { type Invariant } from "./invariant.js";

/** Tolerance for slow clocks. */
const LATE = 1.1;
const SLACK_MS = 100;

/** Otherwise another broker may coordinate the group and have newer commits. */
export const readsLeased: Invariant = {
  name: "reads-leased",
  source: "Ongaro's thesis §6.4",
  says: "A group coordinator returns committed offsets only while its broker's lease is valid, so that no other broker can have replaced it, or after a controller has confirmed the lease.",
  watch(run, { clients, controllers }, violate) {
    const leaseMs = leaseOf(run.cluster.nodes[0]?.config) * LATE + SLACK_MS;
    const stoodMs = new Map<number, number>();
    const askedMs = new WeakMap<object, number>();
    controllers.onStands.on(({ to }) => void stoodMs.set(to, run.sim.nowMs));
    clients.onGroupAsked.on(({ call }) => void askedMs.set(call, run.sim.nowMs));
    clients.onGroupRead.on(({ node, call }) => {
      const asked = askedMs.get(call) ?? run.sim.nowMs;
      const stood = stoodMs.get(node) ?? -Infinity;
      if (stood < asked - leaseMs)
        violate(
          `node ${node} returns committed offsets at ${Math.round(run.sim.nowMs)} ms for a request of ${Math.round(asked)} ms, but a controller last confirmed its registration at ${Math.round(stood)} ms`,
        );
    });
  },
};

/** A ZooKeeper session is no lease: it may expire while a server that is cut off from its leader still answers. */
function leaseOf(config: ProcessConfig | undefined): number {
  if (config?.coordinator !== "raft") return 0;
  const leaseMs = config.settings.number("broker.session.timeout.ms");
  return undisputedMs(
    patienceMs({ heartbeatMs: config.settings.number("broker.heartbeat.interval.ms"), leaseMs }),
    leaseMs,
  );
}
