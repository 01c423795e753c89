/**
 * Generates ("draws") a random plan from a seed: the kinds and rate of faults, settings, topics and clients. Each seed
 * uses a different subset of features (swarm testing).
 */
import { isReplicated, SHARE_NAMES } from "../../../platform/world/memory-budget-split.js";
import type { DiskOptions } from "../../sim-host/machine-disk.js";
import type { MachineOptions } from "../../sim-host/machine.js";
import { MEMBERS } from "../cluster/ensemble-member.js";
import {
  BUCKET_KINDS,
  FAULT_INJECTORS,
  OUTAGE_KINDS,
  STALL_KINDS,
  SWARM_KINDS,
  ZOOKEEPER_KINDS,
  NAMES_SILENT,
} from "../faults/injector-registry.js";
import { logUniform } from "../faults/fault-context.js";
import type { ClientPlan, FaultPlan, Plan, TopicPlan } from "./plan-schema.js";
import { drawDisks, type DrawnDisks } from "./random-disk-faults.js";
import { WITH_FILE_DAMAGE, withFileDamage, withScrub } from "./random-file-damage.js";
import { type Extra, withExtras } from "./random-optional-features.js";
import { withDistantNode } from "./random-slow-links.js";
import { drawMemory } from "./random-memory-limits.js";
import { drawSettings, drawTopicConfigs, onZooKeeper } from "./random-settings.js";
import { WITH_TIERING, withTiering } from "./random-tiering.js";
import { drawTransactions } from "./random-transactions.js";
import { SeededRandom } from "../../sim-host/seeded-random.js";

export interface DrawOptions {
  readonly nodes?: number;
  /** The kinds of faults: "swarm" for a random subset, "none", or an explicit list. */
  readonly faults?: "swarm" | "none" | readonly string[];
  /** The duration of the fault phase. Defaults to a random value from 60 to 70 s. */
  readonly faultsMs?: number;
  /** Default settings instead of random ones. */
  readonly plainSettings?: boolean;
  /**
   * With ZooKeeper, the plan is the same except that no client changes the quorum's voters, and that the ensemble has
   * faults too.
   */
  readonly coordination?: Plan["coordination"];
  /** The optional features to add. Defaults to a random subset if the faults are also chosen randomly. */
  readonly extras?: readonly Extra[];
  /** Whether a Raft plan has tiered topics. By default, this is random if the faults and extras are. */
  readonly tiered?: boolean;
  /** Whether to add faults that damage files. By default, this is random if the faults and extras are. */
  readonly damaged?: boolean;
}

const FIRST_FAULT_MS = 4_000; // faults usually start after the cluster is bootstrapped
const CORE_MS = 45_000;
const HEALED_MS = 60_000;
/** The fraction of seeds that get each feature. */
const WITH_DISTANT_NODE = 0.25;
const WITH_STALLS = 0.25;
const WITH_OUTAGES = 0.3;
export const RESTART_MS: readonly number[] = [30, 800];

export function drawPlan(seed: number | string, options: DrawOptions = {}): Plan {
  const seeded = SeededRandom.from(seed).fork("plan");
  const nodes = options.nodes ?? seeded.fork("nodes").pick([3, 3, 5]);
  const ids = Array.from({ length: nodes }, (_, i) => i + 1);
  const faultsMs = options.faultsMs ?? 60_000 + seeded.fork("length").below(11) * 1_000;
  const faulty = options.faults !== "none";
  const hasZooKeeper = options.coordination === "zookeeper";
  const disks = drawDisks(
    seeded.fork("disks"),
    { nodes, hasQuorum: !hasZooKeeper, topics: drawTopics(seeded.fork("topics"), nodes) },
    options.faults === "none" ? [] : (options.faults ?? "swarm"),
  );
  const { topics } = disks;
  const drawn = options.plainSettings === true ? PLAIN_SETTINGS : drawSettings(seeded.fork("settings"));
  const transactions = drawTransactions(seeded.fork("transactions"), { nodes, topics, settings: drawn });
  const settings = { ...(hasZooKeeper ? onZooKeeper(drawn) : drawn), ...transactions.settings, ...disks.settings };
  const clients = [
    ...drawClients(seeded.fork("clients"), topics),
    ...(faulty && nodes >= 3
      ? [
          ...drawReassigner(seeded.fork("reassigner"), topics, settings, nodes),
          ...(hasZooKeeper ? [] : drawVoterAdmin(seeded.fork("voter admin"))),
        ]
      : []),
    ...transactions.clients,
    ...disks.clients([...topics, ...transactions.topics]),
  ];
  const isSwarm = (options.faults ?? "swarm") === "swarm";
  const memory = seeded.fork("memory");
  const plan: Plan = {
    version: 1,
    seed: String(seed),
    nodes,
    ...(hasZooKeeper ? { coordination: "zookeeper" } : {}),
    phases: { faultsMs, coreMs: faulty && nodes >= 3 ? CORE_MS : 0, healedMs: HEALED_MS },
    core: drawCore(seeded.fork("core"), ids),
    settings,
    restartMs: RESTART_MS,
    ...(disks.ballastBytes > 0 ? { ballastBytes: disks.ballastBytes } : {}),
    ...(isSwarm && memory.chance(WITH_TINY_MEMORY) ? { memory: drawMemory(memory) } : {}),
    topics: [...topics, ...transactions.topics],
    clients: "offsets.retention.minutes" in settings ? withAbsences(clients, seeded.fork("absences")) : clients,
    faults: options.faults === "none" ? [] : drawFaults(seeded.fork("faults"), ids, faultsMs, options, disks),
  };
  const hardware = seeded.fork("hardware");
  const isUnequal = isSwarm && nodes >= 3 && hardware.chance(WITH_DISTANT_NODE);
  const extended = withExtras(
    seeded.fork("extras"),
    isUnequal ? withDistantNode(hardware, plan) : plan,
    options.extras ?? (isSwarm ? "swarm" : []),
  );
  const isRandom = isSwarm && options.extras === undefined;
  const needsBucket = plan.faults.some(({ kind }) => BUCKET_KINDS.includes(kind));
  const damage = seeded.fork("file damage");
  const isDamaged =
    nodes >= 3 && !disks.isAlone && (options.damaged ?? (isRandom && damage.fork("has").chance(WITH_FILE_DAMAGE)));
  const schedule = (kinds: readonly string[]) =>
    drawTimes(damage.fork("faults"), kinds, { ids, faultsMs, everyMs: logUniform(damage, 2_500, 10_000) });
  const damaged = withScrub(damage.fork("scrub"), isDamaged ? withFileDamage(damage, extended, schedule) : extended);
  return drawTiering(damaged, options.tiered ?? (isRandom ? "random" : needsBucket), { addsFaults: isSwarm });
}

/** Uses a separate generator, so that an untiered plan is unaffected. */
export function drawTiering(plan: Plan, wanted: boolean | "random", { addsFaults = true } = {}): Plan {
  const seeded = SeededRandom.from(plan.seed).fork("tiering");
  const isTiered = wanted === "random" ? seeded.fork("is tiered").chance(WITH_TIERING) : wanted;
  if (!isTiered || plan.coordination === "zookeeper") return plan;
  const ids = Array.from({ length: plan.nodes }, (_, i) => i + 1);
  const { faultsMs } = plan.phases;
  return withTiering(seeded, plan, (kinds) =>
    drawTimes(seeded.fork("faults"), addsFaults ? kinds : [], { ids, faultsMs, everyMs: 5_000 }),
  );
}

/**
 * Per-second limits for all producers of a plan combined. More batches would slow the run without finding many more
 * bugs, and fewer records would test too little.
 */
const BATCHES_MAX: readonly number[] = [8, 12, 20];
const RECORDS_MIN = 50;
const BATCH_MAX_BYTES = 8_000;

/** Overrides for defaults that would only slow the run. */
export const PLAIN_SETTINGS: Plan["settings"] = {
  "offsets.topic.num.partitions": "4",
  "group.initial.rebalance.delay.ms": "0",
};

/**
 * Selects the nodes that stay healthy in the second phase: all but one or, with five nodes, sometimes a bare majority.
 */
function drawCore(seeded: SeededRandom, ids: readonly number[]): readonly number[] {
  if (ids.length < 3) return ids;
  const outside = ids.length >= 5 && seeded.chance(0.3) ? Math.floor((ids.length - 1) / 2) : 1;
  return seeded
    .shuffled(ids)
    .slice(outside)
    .sort((a, b) => a - b);
}

function drawTopics(seeded: SeededRandom, nodes: number): readonly TopicPlan[] {
  return Array.from({ length: 1 + seeded.below(3) }, (_, i) => ({
    name: `t${i + 1}`,
    partitions: 1 + seeded.below(i === 0 ? 6 : 3),
    replicas: Math.min(3, nodes),
    configs: drawTopicConfigs(seeded.fork(i), i),
  }));
}

function drawClients(seeded: SeededRandom, topics: readonly TopicPlan[]): readonly ClientPlan[] {
  const clients: ClientPlan[] = [];
  topics.forEach((topic, t) => {
    const producers = 1 + seeded.below(3);
    for (let i = 0; i < producers; i++) {
      const draws = seeded.fork(`producer ${t} ${i}`);
      const acks = i === 0 ? -1 : draws.pick([-1, -1, 1, 1, 0] as const);
      const idempotent = acks === -1 && draws.chance(0.7);
      clients.push({
        kind: "producer",
        name: `p${t + 1}-${i + 1}`,
        topic: topic.name,
        acks,
        idempotent,
        codec: draws.pick(["none", "none", "gzip", "snappy", "lz4"]),
        recordsPerBatch: draws.pick([1, 1, 3, 10, 40]),
        recordBytes: draws.pick([20, 100, 100, 600, 3_000]),
        everyMs: Math.round(logUniform(draws, 40, 600)),
        inFlight: draws.pick([1, 2, 5]),
        requestTimeoutMs: draws.pick([1_500, 5_000, 30_000]),
        ...(draws.fork("looks").chance(0.5)
          ? { looksEveryMs: draws.fork("looks every").pick([250, 1_000, 3_000]) }
          : {}),
      });
    }
    const draws = seeded.fork(`reader ${t}`);
    clients.push({
      kind: "reader",
      name: `r${t + 1}`,
      topic: topic.name,
      maxWaitMs: draws.pick([100, 250, 500]),
      isolation: draws.pick(["read-uncommitted", "read-committed"]),
    });
  });
  const groups = 1 + seeded.below(2);
  for (let i = 0; i < groups; i++) {
    const draws = seeded.fork(`group ${i}`);
    const static_ = draws.chance(0.3);
    const group = `group-${i + 1}`;
    const read = draws
      .shuffled(topics.map((topic) => topic.name))
      .slice(0, 1 + draws.below(topics.length))
      .sort();
    clients.push({
      kind: "group",
      name: `g${i + 1}`,
      group,
      topics: read,
      members: 1 + draws.below(4),
      static: static_,
      sessionMs: draws.pick([6_000, 6_000, 10_000]),
      commitEveryMs: draws.pick([200, 500, 2_000]),
      churn: draws.pick([0, 0.02, 0.1]),
    });
    const observerDraws = draws.fork("onlooker");
    if (observerDraws.chance(0.4))
      clients.push({
        kind: "onlooker",
        name: `o${i + 1}`,
        group,
        topics: read,
        everyMs: observerDraws.pick([200, 1_000]),
      });
  }
  if (seeded.chance(0.7))
    clients.push({
      kind: "admin",
      name: "a1",
      everyMs: seeded.fork("busy admin").chance(0.3) ? 120 : 500 + seeded.below(4_000),
    }); // the admin client's changes provide load for the quorum
  return paced(clients, topics, seeded.fork("pace").pick(BATCHES_MAX));
}

/**
 * Topics that do not wait for fsync never get fewer replicas, because the data loss that a run tolerates depends on the
 * replica count.
 */
function drawReassigner(
  seeded: SeededRandom,
  topics: readonly TopicPlan[],
  settings: Plan["settings"],
  nodes: number,
): readonly ClientPlan[] {
  if (!seeded.chance(0.35)) return [];
  const maxReplicas = (replicas: number) => Math.min(nodes, replicas + 1);
  const moved = topics.map(({ name, replicas, configs }) => {
    const isNonDurable = (configs["kontiki.acks.durable"] ?? settings["kontiki.acks.durable"]) === "false";
    return { name, least: isNonDurable ? replicas : Math.max(2, replicas - 1), most: maxReplicas(replicas) };
  });
  return [
    {
      kind: "reassigner",
      name: "m1",
      everyMs: Math.round(logUniform(seeded.fork("pace"), 500, 8_000)),
      topics: [...moved, { name: "__consumer_offsets", least: 2, most: maxReplicas(3) }],
    },
  ];
}

function drawVoterAdmin(seeded: SeededRandom): readonly ClientPlan[] {
  return seeded.chance(0.25) ? [{ kind: "voter-admin", name: "v1", everyMs: 1_000 + seeded.below(8_000) }] : [];
}

/**
 * Offsets expire only while a group is empty: all members of the first group leave, and return before the end of the
 * run.
 */
function withAbsences(clients: readonly ClientPlan[], seeded: SeededRandom): readonly ClientPlan[] {
  const fromMs = 8_000 + seeded.below(4_000);
  const first = clients.find((client) => client.kind === "group");
  return clients.map((client) => {
    if (client !== first || client.kind !== "group") return client;
    const emptyMs = fromMs + (client.static ? client.sessionMs : 0); // static members leave without LeaveGroup
    return { ...client, away: { fromMs, untilMs: emptyMs + 60_000 + 3_000 + seeded.below(5_000) } };
  });
}

/** Scales the rate and the batch size of all producers until their sum is within the limits. */
function paced(
  clients: readonly ClientPlan[],
  topics: readonly TopicPlan[],
  batchesMax: number,
): readonly ClientPlan[] {
  const partitions = new Map(topics.map((topic) => [topic.name, topic.partitions]));
  const perSecond = (of: (client: Extract<ClientPlan, { kind: "producer" }>) => number) =>
    clients.reduce(
      (sum, client) =>
        sum +
        (client.kind === "producer" ? (of(client) * (partitions.get(client.topic) ?? 0) * 1_000) / client.everyMs : 0),
      0,
    );
  const slower = Math.max(1, perSecond(() => 1) / batchesMax);
  const larger = Math.max(1, Math.ceil((RECORDS_MIN * slower) / perSecond((client) => client.recordsPerBatch)));
  return clients.map((client) => {
    if (client.kind !== "producer") return client;
    const recordsPerBatch = client.recordsPerBatch * larger;
    return {
      ...client,
      everyMs: Math.round(client.everyMs * slower),
      recordsPerBatch,
      recordBytes: Math.min(client.recordBytes, Math.max(20, Math.floor(BATCH_MAX_BYTES / recordsPerBatch))),
    };
  });
}

function drawFaults(
  seeded: SeededRandom,
  ids: readonly number[],
  faultsMs: number,
  { faults: wanted, coordination }: DrawOptions,
  disks: DrawnDisks,
): readonly FaultPlan[] {
  const all = coordination === "zookeeper" ? [...SWARM_KINDS, ...ZOOKEEPER_KINDS] : SWARM_KINDS;
  // A separate generator keeps this choice from affecting the plans of other seeds.
  const isUnnamed = seeded.fork("names").chance(0.15);
  const others = all.filter((kind) => kind !== NAMES_SILENT);
  const kinds =
    typeof wanted === "object"
      ? wanted
      : disks.isAlone
        ? []
        : [...drawKinds(seeded.fork("kinds"), others), ...(isUnnamed ? [NAMES_SILENT] : [])];
  const ofDisks = seeded.fork("disks");
  const stalls = seeded.fork("stalls");
  const hasStalls = typeof wanted !== "object" && !disks.isAlone && stalls.chance(WITH_STALLS);
  const outages = seeded.fork("outages");
  const hasOutages = typeof wanted !== "object" && !disks.isAlone && ids.length >= 3 && outages.chance(WITH_OUTAGES);
  return [
    ...apart(drawTimes(outages, hasOutages ? outages.shuffled(OUTAGE_KINDS) : [], { ids, faultsMs, everyMs: 8_000 })),
    ...drawTimes(stalls, hasStalls ? stalls.shuffled(STALL_KINDS) : [], { ids, faultsMs, everyMs: 8_000 }),
    ...drawTimes(seeded, kinds, { ids, faultsMs, everyMs: logUniform(seeded.fork("pace"), 700, 7_000) }),
    ...drawTimes(ofDisks, disks.kinds, { ids, faultsMs, everyMs: logUniform(ofDisks.fork("pace"), 3_000, 15_000) }),
  ].sort((a, b) => a.atMs - b.atMs);
}

/** Omits the faults that begin before an earlier one has ended. */
function apart(faults: readonly FaultPlan[]): readonly FaultPlan[] {
  const kept: FaultPlan[] = [];
  for (const fault of faults) if (kept.every(({ atMs, forMs }) => atMs + forMs < fault.atMs)) kept.push(fault);
  return kept;
}

/** @param everyMs typical time between faults */
export function drawTimes(
  seeded: SeededRandom,
  kinds: readonly string[],
  { ids, faultsMs, everyMs }: { readonly ids: readonly number[]; readonly faultsMs: number; readonly everyMs: number },
): readonly FaultPlan[] {
  if (kinds.length === 0) return [];
  const draws = seeded.fork("times");
  const faults: FaultPlan[] = [];
  let atMs = draws.chance(0.1) ? 0 : FIRST_FAULT_MS;
  for (let i = 0; i < FAULTS_MAX; i++) {
    atMs = Math.round(atMs + draws.around(everyMs, faultsMs / 4));
    if (atMs >= faultsMs - 500) break;
    const kind = i < kinds.length * 2 ? (kinds[i % kinds.length] ?? draws.pick(kinds)) : draws.pick(kinds);
    const injector = FAULT_INJECTORS.get(kind);
    if (injector === undefined)
      throw new Error(`unknown kind of fault ${kind}; known are ${[...FAULT_INJECTORS.keys()].join(", ")}`);
    faults.push({
      kind,
      atMs,
      ...injector.draw(seeded.fork(`${i} ${kind}`), injector.of === "ensemble" ? MEMBERS : ids),
    });
    if (draws.chance(0.25)) atMs = Math.max(0, atMs - everyMs / 2); // creates a burst of faults
  }
  return faults;
}

const WITH_TINY_MEMORY = 0.4;
const FAULTS_MAX = 2_000;

/** A random subset of all kinds. */
function drawKinds(seeded: SeededRandom, all: readonly string[]): readonly string[] {
  const share = seeded.between(0.1, 0.6);
  const kinds = all.filter(() => seeded.chance(share));
  return seeded.shuffled(kinds.length > 0 ? kinds : [seeded.pick(all)]);
}

/** Machines of one run differ in disk speed, clocks and buffer sizes. */
export function machineOptions(plan: Plan, id: number | string): MachineOptions {
  const seeded = SeededRandom.from(plan.seed).fork(`machine options ${id}`);
  const slow = plan.faults.length > 0 && seeded.fork("slow disk").chance(0.3);
  const disk: DiskOptions = slow ? { syncMs: logUniform(seeded.fork("sync"), 5, 40) } : {};
  const small = SeededRandom.from(plan.seed).fork("small buffers").chance(0.3);
  return {
    disk: { ...disk, ballastBytes: plan.ballastBytes ?? 0 },
    wallAheadMs: seeded.chance(0.3) ? Math.round(seeded.between(-300, 300)) : 0,
    rate: seeded.chance(0.3) ? 1 + seeded.between(-0.0005, 0.0005) : 1,
    knobs: {
      ...(small
        ? { connectionMarks: { highBytes: 4_096, lowBytes: 1_024 }, rpcMarks: { highBytes: 4_096, lowBytes: 1_024 } }
        : {}),
      ...(plan.memory === undefined ? {} : memoryKnobs(plan.memory)),
    },
  };
}

function memoryKnobs({ shares, sliceSteps }: NonNullable<Plan["memory"]>) {
  const lasting = SHARE_NAMES.filter((name) => name in shares && !isReplicated(name));
  return { sliceSteps, memoryShares: Object.fromEntries(lasting.map((name) => [name, shares[name]])) };
}
