/**
 * The list of experiments. By default, the two most informative are repeated, and the others run once.
 */
import { controllerFailover, controllerKills } from "./experiments/controller-failover.js";
import { cutsOf, FAULTS, SERVICE_FAULTS, type Fault } from "./experiments/fault-list.js";
import { underFault } from "./experiments/fault-impact.js";
import { leaderFailover } from "./experiments/leader-failover.js";
import { metadataLoad } from "./experiments/metadata-change-throughput.js";
import { splitBrain } from "./experiments/split-brain.js";
import { footprint, powerLoss, restarts } from "./experiments/footprint-and-restarts.js";
import type { Experiment } from "./experiment-context.js";
import type { Profile } from "./benchmarked-configurations.js";

/** The partition count for runs with a disabled feature: large enough to show a clear gap, but quick to create. */
const CAUSES_SIZE = 20_000;
const SIZES = { usual: [100, 1_000, 5_000], full: [100, 1_000, CAUSES_SIZE, 50_000] };

/**
 * Experiments that create much metadata run last. ZooKeeper is shared between experiments, so leftover data would
 * inflate its memory use and restart time, whereas each Raft cluster starts empty.
 */
export function experiments(
  isFull: boolean,
  profile: Profile,
  isRepeated = false,
  sizes: readonly number[] = isFull ? SIZES.full : SIZES.usual,
): readonly Experiment[] {
  const leaseMs = profile.leaseMs("zookeeper");
  const leaders = leaderFailover(leaseMs);
  const eachOnce = (faults: readonly Fault[]) => faults.map((fault) => ({ ...underFault(fault, profile), rounds: 1 }));
  if (isFull)
    return [
      footprint(10_000),
      { ...leaders, forNoise: leaders },
      powerLoss,
      restarts,
      ...eachOnce(FAULTS),
      splitBrain(leaseMs),
      metadataLoad([1, 64]),
      {
        ...controllerFailover(sizes),
        forNoise: controllerFailover([100, CAUSES_SIZE]),
        forCauses: controllerFailover([CAUSES_SIZE]),
      },
    ];
  const once = (experiment: Experiment): Experiment => (isRepeated ? experiment : { ...experiment, rounds: 1 });
  return [
    once(footprint(10_000)),
    once(leaders),
    once(powerLoss),
    ...eachOnce([...cutsOf("both ways"), ...SERVICE_FAULTS]),
    once(splitBrain(leaseMs)),
    metadataLoad([64]),
    controllerFailover(sizes),
  ];
}

/** Returns the explicitly requested experiments, which run in every round. */
export function chosenExperiments(
  { faults = [], kills = 0 }: { readonly faults?: readonly Fault[]; readonly kills?: number },
  profile: Profile,
): readonly Experiment[] {
  return [...faults.map((fault) => underFault(fault, profile)), ...(kills > 0 ? [controllerKills(kills)] : [])];
}
