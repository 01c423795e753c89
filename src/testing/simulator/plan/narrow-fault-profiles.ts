/**
 * Narrow plans: one topic, few clients and one class of fault. They cost a fraction of a full plan, and since little
 * else happens, they can demand recovery within a bound that follows from their hardware.
 */
import { SeededRandom } from "../../sim-host/seeded-random.js";
import { DATA } from "../cluster/node.js";
import { logUniform } from "../faults/fault-context.js";
import { FILE_DAMAGE_KINDS } from "../faults/injector-registry.js";
import { withScrub } from "./random-file-damage.js";
import { drawTiering, PLAIN_SETTINGS, RESTART_MS } from "./random-plan.js";
import { damagedDeletions, damagedTable } from "./narrow-damage-profiles.js";
import { lateReplicas, lostLogStart, lostMachine, oldCopy } from "./narrow-outage-profiles.js";
import {
  fault,
  IDS,
  load,
  type Profile,
  READY_MS,
  swarm,
  TOPIC,
  withBank,
  withConfigs,
  withRetention,
} from "./narrow-plan-parts.js";
import type { Plan } from "./plan-schema.js";

/** The time allowed for recovery on fast hardware. */
const RECOVERY_MS = 15_000;
const RESTARTS: readonly string[] = ["kill", "power-loss", "controlled-stop"];

const PROFILES = {
  crashes: (seeded) => swarm(seeded, ["kill", "power-loss", "kill-at-call"]),

  /** A follower with a slow link and a slow disk restarts, while the producer keeps using 45 % of the link. */
  "slow-link-and-disk": (seeded) => {
    const bytesPerSecond = logUniform(seeded, 50_000, 120_000);
    const syncDelayMs = logUniform(seeded, 700, 2_000);
    const node = seeded.pick(IDS);
    return {
      ...load(1, { everyMs: 250, recordBytes: Math.floor((0.45 * bytesPerSecond) / 4), requestTimeoutMs: 30_000 }),
      hardware: [{ node, fromMs: READY_MS, bytesPerSecond, syncDelayMs, roundTripMs: logUniform(seeded, 20, 150) }],
      faults: [fault(seeded.pick(["kill", "power-loss"]), READY_MS, logUniform(seeded, 3_000, 8_000), [node])],
      phases: { healedMs: RECOVERY_MS + 60 * syncDelayMs },
    };
  },

  partitions: (seeded) => swarm(seeded, ["isolate", "one-way", "flapping", "half-open", "late-messages", "kill"]),
  "disk-errors": (seeded) => swarm(seeded, ["one-sync-fails", "bit-flip", "disk-wiped", "disk-slow", "power-loss"]),

  /** A slow follower restarts, while commits follow each other faster than its round trip or its fsync. */
  "unequal-replica": (seeded) => {
    const delayMs = logUniform(seeded, 60, 300);
    const node = seeded.pick(IDS);
    const slow = seeded.chance(0.7) ? { roundTripMs: delayMs } : { syncDelayMs: delayMs };
    return {
      ...load(1, { everyMs: Math.round(delayMs / 3) }),
      hardware: [{ node, fromMs: READY_MS, ...slow }],
      faults: [fault(seeded.pick(RESTARTS), READY_MS + 1_000, logUniform(seeded, 2_000, 5_000), [node])],
      phases: { healedMs: RECOVERY_MS + 40 * delayMs },
    };
  },

  /**
   * A follower restarts with a backlog that takes 5 to 20 s to transfer, while the producer keeps using 40 % of the
   * link.
   */
  "slow-link": (seeded) => {
    const bytesPerSecond = logUniform(seeded, 30_000, 120_000);
    const backlogMs = 5_000 + seeded.below(15_000);
    const node = seeded.pick(IDS);
    const usedShare = 0.4;
    return {
      ...load(1, { everyMs: 500, recordsPerBatch: 2, recordBytes: Math.floor((usedShare * bytesPerSecond) / 4) }),
      hardware: [{ node, fromMs: READY_MS, bytesPerSecond, roundTripMs: logUniform(seeded, 2, 100) }],
      faults: [fault(seeded.pick(RESTARTS), READY_MS, Math.round(backlogMs / usedShare), [node])],
      phases: { healedMs: RECOVERY_MS + Math.round((1.25 * backlogMs) / (1 - usedShare)) },
    };
  },

  /** One disk or all disks become slow. A recovered disk is observed for 30 s before its replicas rejoin the ISR. */
  "degraded-disk": (seeded) => {
    const syncMs = logUniform(seeded, 700, 2_000);
    return {
      ...degraded(seeded, { everyMs: 1_000 }),
      faults: [fault("disk-degraded", READY_MS, 40_000, seeded.chance(0.75) ? [seeded.pick(IDS)] : IDS, { syncMs })],
      phases: { healedMs: RECOVERY_MS + 35_000, balancedMs: RECOVERY_MS + 35_000 },
    };
  },

  /**
   * The port of one broker or of all brokers is blocked. With the short lag limit, followers leave the ISR before
   * leadership moves.
   */
  "blocked-port": (seeded) => {
    const { settings, ...others } = degraded(seeded, { everyMs: 500 });
    return {
      ...others,
      settings: { ...settings, "replica.lag.time.max.ms": seeded.pick(["4000", "30000"]) },
      faults: [fault("port-blocked", READY_MS, 40_000, seeded.chance(0.75) ? [seeded.pick(IDS)] : IDS)],
      phases: { balancedMs: RECOVERY_MS },
    };
  },

  /** All disks are slow, and the quorum loses its leader. */
  "slow-fsyncs": (seeded) => {
    const syncDelayMs = logUniform(seeded, 150, 2_000);
    const downMs = logUniform(seeded, 500, 5_000);
    return {
      ...load(1 + seeded.below(2), { everyMs: 2 * syncDelayMs }),
      hardware: IDS.map((node) => ({ node, fromMs: READY_MS, syncDelayMs })),
      faults: [fault(seeded.pick(["kill", "power-loss"]), READY_MS + 3_000, downMs, [1], { controller: true })],
      phases: { healedMs: RECOVERY_MS + 60 * syncDelayMs },
    };
  },

  /** One log directory stalls. There are enough partitions that each broker leads some on both of its disks. */
  "stalled-directory": (seeded) => ({
    ...load(9, { everyMs: logUniform(seeded, 400, 900) }),
    settings: { "log.dirs": "/disk1,/disk2", "metadata.log.dir": DATA },
    faults: [fault("directory-stalled", READY_MS, 12_000, [seeded.pick(IDS)], { folder: seeded.below(2) })],
  }),

  "full-restart": (seeded) => {
    const kind = seeded.pick(RESTARTS);
    return {
      ...load(seeded.pick([3, 6]), { everyMs: 800 }),
      faults: IDS.map((id) => fault(kind, READY_MS + seeded.below(500), logUniform(seeded, 2_000, 9_000), [id])),
      phases: { balancedMs: 30_000 },
    };
  },

  /** A heartbeat response is delayed by less than the default session timeout. */
  "late-heartbeat": (seeded) => ({
    ...load(3, { everyMs: 500 }),
    faults: [fault("late-heartbeat", READY_MS + seeded.below(1_000), 1_200 + seeded.below(1_000), IDS)],
  }),

  /** A broker that is not a voter starts late, and needs 4 to 12 s to download the metadata. */
  "new-broker": (seeded) => {
    const metadataBytes = logUniform(seeded, 500_000, 1_000_000);
    const transferMs = 4_000 + seeded.below(8_000);
    return {
      ...load(1, { everyMs: 500 }),
      nodes: 4,
      voters: 3,
      metadataBytes,
      hardware: [{ node: 4, fromMs: 0, bytesPerSecond: Math.round((1_000 * metadataBytes) / transferMs) }],
      faults: [fault("kill", 0, READY_MS, [4])],
      phases: { healedMs: 5_000 + Math.round(1.25 * transferMs) },
    };
  },

  "damaged-deletions": damagedDeletions,
  "damaged-table": damagedTable,
  "tiered-damage": damagedDeletions,

  /** Each node is suspended in turn, so that the group coordinator is affected too. */
  suspend: (seeded) => {
    const { topics, clients } = load(1, { everyMs: 500 });
    const group = { group: "group-1", topics: [TOPIC] };
    return {
      topics,
      clients: [
        ...clients,
        {
          kind: "group",
          name: "g1",
          ...group,
          members: 1,
          static: false,
          sessionMs: 6_000,
          commitEveryMs: 500,
          churn: 0,
        },
        ...IDS.map((i) => ({ kind: "onlooker", name: `o${i}`, ...group, everyMs: 400 * i }) as const),
      ],
      faults: seeded
        .shuffled(IDS)
        .map((id, i) => fault("suspend", READY_MS + 8_000 * i, 3_000 + seeded.below(3_000), [id])),
    };
  },

  /** Replicas fall behind the local log start, while an admin client deletes records and topics. */
  "tiered-replicas": (seeded) => {
    const plan = swarm(seeded, ["kill-at-call", "power-loss", "disk-wiped", "isolate", "freeze"]);
    return { ...plan, clients: [...plan.clients, { kind: "admin", name: "a1", everyMs: 150 }] };
  },

  /** One producer writes so rarely that all of its batches leave the local logs. */
  "tiered-transactions": (seeded) => {
    const plan = withBank(seeded, swarm(seeded, ["kill", "disk-wiped", "late-messages"]));
    const rare = load(1, { name: "p2", everyMs: 6_000, requestTimeoutMs: 5_000 }).clients.slice(0, 1);
    return { ...plan, clients: [...plan.clients, ...rare] };
  },

  /** Each node in turn leads alone, and is replaced by a replica that lacks its uploaded records. */
  "tiered-unclean": (seeded) => {
    const plan = withBank(seeded, swarm(seeded, []));
    const configs = { "unclean.leader.election.enable": "true", "min.insync.replicas": "1" };
    const turnMs = 5_000 + seeded.below(4_000);
    return {
      ...plan,
      topics: plan.topics.map((topic) => ({ ...topic, replicas: 2, configs })),
      faults: seeded
        .shuffled(IDS)
        .map((id, i) => fault(seeded.pick(["kill", "power-loss", "isolate"]), READY_MS + i * turnMs, turnMs, [id])),
      phases: { healedMs: 60_000 },
    };
  },

  retention: (seeded) => withRetention(seeded, swarm(seeded, ["kill", "power-loss", "isolate", "clock-jump"])),
  "tiered-retention": (seeded) => withRetention(seeded, swarm(seeded, ["kill", "disk-wiped", "freeze"])),
  /** The bucket loses, shortens and archives objects, and fills up, while leaders change. */
  "tiered-objects": (seeded) =>
    swarm(seeded, ["objects-lost", "objects-shortened", "objects-archived", "bucket-full", "kill", "disk-wiped"]),
  /** A spare cluster restores the topic, while the source keeps uploading, and may expire records. */
  "tiered-restore": (seeded) => {
    const plan = swarm(seeded, ["kill", "freeze", "foreign-claim"]);
    const faults = [...plan.faults, fault("restore-rehearsal", READY_MS + seeded.below(3_000), 12_000, IDS)];
    return { ...(seeded.chance(0.5) ? withRetention(seeded, plan) : plan), faults };
  },

  /** A topic that does not wait for fsync loses power on one replica after another, or on all of them. */
  "non-durable": (seeded) => {
    const plan = swarm(seeded, ["power-loss", "kill", "isolate"]);
    const outage = seeded.chance(0.5) ? [fault("power-loss", READY_MS + seeded.below(10_000), 1_000, IDS)] : [];
    return { ...withConfigs(plan, { "kontiki.acks.durable": "false" }), faults: [...plan.faults, ...outage] };
  },

  /**
   * An unreachable leader resigns only if it has acknowledged no write with acks=1 since its followers last fetched.
   * Writes are therefore rare, and the quorum is slow, so that some arrive while a resignation is pending.
   */
  handover: (seeded) => {
    const syncDelayMs = logUniform(seeded, 400, 800);
    return {
      ...load(36, { everyMs: 12_000, steady: false, acks: 1, idempotent: false, requestTimeoutMs: 10_000 }),
      hardware: IDS.map((node) => ({ node, fromMs: READY_MS + 8_000, syncDelayMs })),
      faults: [fault("port-blocked", READY_MS, 20_000, [seeded.pick(IDS)])],
      phases: { healedMs: RECOVERY_MS + 60 * syncDelayMs },
    };
  },

  "planned-changes": plannedChanges,
  "planned-changes-zookeeper": (seeded) => ({ ...plannedChanges(seeded), coordination: "zookeeper" }),

  "damaged-files": (seeded) => swarm(seeded, FILE_DAMAGE_KINDS),
  "damaged-transactions": (seeded) => withBank(seeded, swarm(seeded, FILE_DAMAGE_KINDS)),

  /** Crashes and network partitions interrupt the repairs. */
  "interrupted-repair": (seeded) =>
    swarm(seeded, ["segment-corrupted", "file-removed", "kill-at-call", "power-loss", "isolate"]),

  "lost-machine": lostMachine,
  "old-copy": oldCopy,
  "late-replicas": lateReplicas,
  "lost-log-start": lostLogStart,
} satisfies { readonly [name: string]: Profile };

export type NarrowProfile = keyof typeof PROFILES;
export const NARROW_PROFILES = Object.keys(PROFILES) as readonly NarrowProfile[];

export const TIERED_PROFILES = NARROW_PROFILES.filter((name) => name.startsWith("tiered-"));

/**
 * @param profile by default, seeds that end in consecutive numbers cycle through the profiles, and some plans of every
 *   profile are tiered
 */
export function drawNarrowPlan(seed: string, profile?: NarrowProfile): Plan {
  const chosen = profile ?? profileOf(seed);
  const plan = withScrub(SeededRandom.from(seed).fork("scrub"), planOf(seed, chosen));
  return drawTiering(plan, TIERED_PROFILES.includes(chosen) || (profile === undefined && "random"));
}

function planOf(seed: string, profile: NarrowProfile): Plan {
  const draw: Profile = PROFILES[profile];
  const { phases, settings, faults, ...others } = draw(SeededRandom.from(seed).fork("narrow plan"));
  const faultsMs = Math.max(...faults.map(({ atMs, forMs }) => atMs + forMs));
  return {
    version: 1,
    seed,
    nodes: IDS.length,
    phases: { faultsMs, coreMs: 0, healedMs: RECOVERY_MS, ...phases },
    core: Array.from({ length: others.nodes ?? IDS.length }, (_, i) => i + 1),
    settings: { ...PLAIN_SETTINGS, ...settings },
    restartMs: RESTART_MS,
    ...others,
    faults: faults.toSorted((a, b) => a.atMs - b.atMs),
  };
}

function profileOf(seed: string): NarrowProfile {
  const number = Number(/\d{1,9}$/.exec(seed)?.[0]);
  return NARROW_PROFILES[number % NARROW_PROFILES.length] ?? SeededRandom.from(seed).pick(NARROW_PROFILES);
}

/**
 * Nodes pause and shut down, while leaders are elected and reassigned under writes with acks=1. The links are so
 * slow that metadata overtakes records, and a successor often lacks the newest batch.
 */
function plannedChanges(seeded: SeededRandom): ReturnType<Profile> {
  const producer = { everyMs: 550, recordBytes: 4_000, acks: 1, idempotent: false, requestTimeoutMs: 10_000 } as const;
  const { topics, clients } = load(3, producer);
  const reassigned = [{ name: TOPIC, least: seeded.pick([2, 3, 3]), most: 3 }];
  const roundTripMs = logUniform(seeded, 20, 300);
  const [pause, stop] = [seeded.pick(["freeze", "freeze", "suspend"]), "controlled-stop"];
  const faults = seeded.shuffled([pause, stop, seeded.pick([pause, stop])]).map((kind, i) => {
    const atMs = READY_MS + 5_000 * i + seeded.below(2_000);
    return fault(kind, atMs, 2_000 + seeded.below(4_000), [seeded.pick(IDS)]);
  });
  return {
    topics,
    clients: [...clients, { kind: "reassigner", name: "m1", everyMs: 250, elections: 0.5, topics: reassigned }],
    settings: { "leader.imbalance.check.interval.seconds": seeded.pick(["2", "300"]) },
    hardware: seeded
      .shuffled(IDS)
      .map((node, i) => ({ node, fromMs: READY_MS, bytesPerSecond: 45_000, ...(i === 2 && { roundTripMs }) })),
    faults,
    phases: { healedMs: 90_000 },
  };
}

/**
 * The base plan for degraded brokers. Preferred leader election runs every few seconds, and must not move leadership
 * back while the fault lasts.
 */
function degraded(seeded: SeededRandom, producer: { readonly everyMs: number }) {
  const { topics, clients } = load(seeded.pick([1, 3, 3]), { ...producer, requestTimeoutMs: 10_000 });
  const replicas = seeded.pick([2, 3, 3]);
  const configs = { "min.insync.replicas": seeded.pick(["1", "2"]) };
  return {
    topics: topics.map((topic) => ({ ...topic, replicas, configs })),
    clients,
    settings: { "leader.imbalance.check.interval.seconds": "2" },
    ...(seeded.chance(0.25) && ({ coordination: "zookeeper" } as const)),
  };
}
