/** Invariants for running brokers that have a slow disk, or that their followers cannot reach. */
import type { NodeId } from "../../../platform/base/branded-id-types.js";
import { conditionOf } from "../../../controller/metadata/replica-disk-condition.js";
import { partitionsOf } from "../find-active-controller.js";
import { minIsrOf } from "../cluster-health-checks.js";
import { count } from "../map-helpers.js";
import type { FaultPlan } from "../plan/plan-schema.js";
import type { Run } from "../run-types.js";
import { SingleFaults } from "./single-faults.js";
import type { Invariant } from "./invariant.js";

/** To count as slow, an fsync must take eight times as long as is typical of a healthy simulated disk. */
const SLOW_DISK = { withinMs: 35_000, fromSyncMs: 700 };
const UNREACHABLE_WITHIN_MS = 22_000;

/** Returns the only active fault if it has lasted for at least `forMs`. */
function lasting({ sim }: Run, { current }: SingleFaults, forMs = 0): FaultPlan | undefined {
  if (current === undefined) return undefined;
  return sim.nowMs >= current.atMs + forMs && sim.nowMs < current.atMs + current.forMs ? current : undefined;
}

export const slowDiskYields: Invariant = {
  name: "slow-disk-yields",
  source: "Kontiki's handling of slow disks",
  says: "Under steady writes, a replica whose disk is much slower than the others gives up leadership within 35 s. It also leaves the ISR, until the disk recovers, if two replicas and `min.insync.replicas` remain. Equally slow disks change nothing.",
  watch(run, { metadata, injected }, violate) {
    const faults = new SingleFaults(run, "disk-degraded");
    const isLoaded = run.plan.clients.some((one) => one.kind === "producer" && one.acks === -1 && one.steady === true);
    metadata.onRow.on(({ topic, before, change, members: { replicas } }) => {
      const name = `${topic}-${before.index}`;
      const after = { replicas, directories: change.directories ?? before.directories };
      const degraded = lasting(run, faults)?.nodes ?? [];
      for (const id of before.replicas.filter((one) => replicas.includes(one))) {
        const [wasSlow, isSlow] = [conditionOf(before, id) === "slow", conditionOf(after, id) === "slow"];
        if (wasSlow && !isSlow && degraded.includes(id)) violate(`broker ${id} returns to ${name} with a slow disk`);
        if (wasSlow || !isSlow) continue;
        if (!injected.explainsHangingDisk(id) || replicas.every((one) => degraded.includes(one)))
          violate(`broker ${id} reports its replica of ${name} as slow, but its disk is no slower than the others`);
        if (change.isr.length < Math.min(2, before.isr.length))
          violate(`${name} has a single in-sync replica because the disk of broker ${id} is slow`);
      }
    });
    return {
      scan() {
        faults.scan();
        const fault = lasting(run, faults, SLOW_DISK.withinMs);
        if (!isLoaded || fault?.nodes.length !== 1 || Number(fault.with["syncMs"]) < SLOW_DISK.fromSyncMs) return;
        const id = fault.nodes[0] as NodeId;
        for (const [p, topic] of partitionsOf(metadata.image)) {
          const others = p.isr.filter((one) => one !== id).length;
          const needed = Math.max(2, minIsrOf(run.cluster, metadata.image, topic, p));
          if ((p.leader === id && others > 0) || (p.isr.includes(id) && others >= needed))
            violate(
              `the disk of broker ${id} is slow, but ${topic}-${p.index} has leader ${p.leader ?? "none"} and ISR ${p.isr.join(", ")}`,
            );
        }
      },
    };
  },
};

export const unreachableLeaderYields: Invariant = {
  name: "unreachable-leader-yields",
  source: "Kontiki's handling of unreachable leaders",
  says: "A leader to which no follower can connect is replaced within 22 s, if a reachable replica is in the ISR or the ELR. While connections are blocked, a partition with N replicas changes its leader at most N times.",
  watch(run, { metadata }, violate) {
    const faults = new SingleFaults(run, "port-blocked");
    const mayKeepRecords = run.plan.clients.some((one) => one.kind === "producer" && one.acks === 1);
    const changes = new Map<string, number>();
    metadata.onRow.on(({ topic, before, change }) => {
      const fault = lasting(run, faults);
      if (fault === undefined || change.leader === before.leader) return;
      const times = count(changes, `${fault.atMs}/${before.topicId}/${before.index}`);
      if (times > before.replicas.length)
        violate(`${topic}-${before.index} has changed its leader ${times} times while connections are blocked`);
    });
    return {
      scan() {
        faults.scan();
        const blocked = lasting(run, faults, UNREACHABLE_WITHIN_MS)?.nodes;
        if (blocked?.length !== 1 || mayKeepRecords) return;
        for (const [{ leader, isr, elr, index }, topic] of partitionsOf(metadata.image))
          if (leader === blocked[0] && isr.length + elr.length > 1)
            violate(`broker ${leader} still leads ${topic}-${index}, although no follower can connect to it`);
      },
    };
  },
};
