/**
 * Diagnoses cluster problems and suggests fixes, for `kontiki status`, `kontiki top` and the console. The steps are
 * `diskFindings`, `assess` and `diagnose`. They are separate because the first two scan every partition, and their
 * results can be cached while nothing changes.
 */
import { counted } from "../../platform/base/plurals.js";
import type { RackedBroker } from "../../platform/base/rack-spread.js";
import { someNames } from "../../platform/format/lists.js";
import type { Election, Elections } from "../../client/admin/elections.js";
import type { ClusterConnections } from "../../client/cluster/cluster-client.js";
import { nullOnError } from "../../client/cluster/errors.js";
import { concurrentFlatMap } from "../../client/cluster/concurrent-flat-map.js";
import type { KafkaClient, ReportedState } from "../../client/cluster/kafka-client.js";
import { partitionKey } from "../../client/cluster/topic-partition.js";
import { type Adviser, adviserFor } from "../common/suggested-commands.js";
import type { QuorumStatus } from "../voters/await-quorum-leader.js";
import { describeMembers, laggingVoters, learnerNotes } from "../voters/voter-and-learner-status.js";
import { brokerProblems } from "./broker-reported-problems.js";
import { type BrokerInfo, brokerInfos, hasCordon } from "./brokers.js";
import { certificateCaveats, certificateFindings, certificateLines } from "./certificate-status.js";
import { deletedEarlyNotes, lossesByTopic } from "./disk-pressure-deletions.js";
import {
  awaitedProducers,
  corruptReplicas,
  diskAdvice,
  diskNotes,
  diskProblems,
  diskStatuses,
  replicaKey,
  replicaTroubles,
} from "./disk-status.js";
import type { ClusterDisks } from "./disk-usage.js";
import {
  clientImpact,
  corruptFollowersReason,
  corruptionReason,
  firstStranded,
  joinReasons,
  ISR_DISK_FULL,
  producerStateNotes,
  producerStateReason,
  stallReason,
  comparisonNotes,
  strandedNote,
  type UnhealthyPartition,
  whyUnhealthy,
} from "./unhealthy-partition-causes.js";
import type { Layout, Placement, TopicLayout } from "./partition-layout.js";
import { memoryNotes, memoryPressures, memoryProblems } from "./memory-budget-warnings.js";
import { overriddenNotes, overriddenSettings } from "./overridden-settings.js";
import { leftoverThrottleNotes, leftoverThrottles } from "./leftover-throttles.js";
import { leaderSkew, leaderSkewNote } from "./leader-skew.js";
import {
  missingZoneNotes,
  quorumRack,
  quorumRackNote,
  rackNameNotes,
  sharedRacks,
  sharedRacksNote,
  sharedRacksText,
  withCordons,
} from "./rack-spread.js";
import { catchUpOf, NOTHING_REPORTED, type Replication, replicationNotes, stallOf } from "./replication-status.js";
import { unfinishedRestoreNote, unfinishedRestoreProblem } from "./detect-unfinished-restore.js";
import {
  brokersWithEmptyRack,
  exposureNotes,
  INTERNAL,
  tooFewRacks,
  uncreatableTopics,
} from "./broker-setting-warnings.js";
import { visibleConfigs } from "./fetch-broker-configs.js";
import { missingBrokerNotes } from "./format-status-sections.js";
import { tierFindings, type Tiers, unansweredLines } from "./tier-status.js";

export type DiskFindings = ReturnType<typeof diskFindings>;

/** @param directories may omit brokers whose disks are healthy */
export function diskFindings(directories: ClusterDisks) {
  const [statuses, corrupt] = [diskStatuses(directories), corruptReplicas(directories)];
  const awaited = awaitedProducers(directories);
  const concernsReplicas = corrupt.size + awaited.size > 0 || diskProblems(statuses).length > 0;
  return {
    statuses,
    deletedEarly: statuses.flatMap(({ deletedEarly }) => deletedEarly),
    notes: diskNotes(directories),
    replicas: concernsReplicas ? { damaged: corrupt, awaited, troubleOf: replicaTroubles(directories) } : null,
  };
}

export interface Conditions {
  readonly connections: ClusterConnections;
  /** The live brokers according to the metadata. */
  readonly alive: readonly number[];
  readonly hasQuorum: boolean;
  readonly disks: DiskFindings;
  readonly replication?: Replication;
  readonly elections: Elections;
}

export type Assessment = ReturnType<typeof assess>;

export function assess(layout: Layout, conditions: Conditions) {
  const { connections, alive, disks, replication = NOTHING_REPORTED } = conditions;
  const infos = brokerInfos(connections, { topics: layout, brokers: alive.map((nodeId) => ({ nodeId })) });
  const brokers = infos.filter((one) => one.state !== "unregistered");
  const unhealthy = unhealthyPartitions(layout, brokers, conditions);
  const partitions = layout.reduce((sum, topic) => sum + topic.partitions.length, 0);
  return {
    layout,
    disks,
    infos,
    brokers,
    partitions,
    unhealthy,
    impact: unhealthy.length === 0 ? [] : [clientImpact(unhealthy, partitions)],
    stalled:
      replication.stalled.size === 0 ? [] : unhealthy.flatMap((one) => stallOf(replication, one, one.leader) ?? []),
    // A reassignment reorders the replicas before it moves the leader.
    skew:
      conditions.hasQuorum && layout.every(({ moving }) => moving === 0)
        ? leaderSkew(layout, new Set(brokers.filter((one) => one.state === "up").map((one) => one.id)))
        : null,
    sharedRacks: sharedRacks(layout, brokers),
    stranded: firstStranded(unhealthy),
    restoring: layout.flatMap(({ name, isRestoring }) => (isRestoring === true ? name : [])).sort(),
    unchecked: layout.filter(({ isInternal, isRestoring }) => !isInternal && isRestoring === null).length,
    moving: layout.filter(({ moving }) => moving > 0),
    leftoverThrottles: leftoverThrottles(layout),
    internal: layout.map(({ name }) => name).filter((name) => INTERNAL.some(({ topic }) => topic === name)),
  };
}

function unhealthyPartitions(
  layout: Layout,
  brokers: readonly BrokerInfo[],
  { alive, hasQuorum, disks: { replicas: onDisks }, replication = NOTHING_REPORTED, elections }: Conditions,
): readonly UnhealthyPartition[] {
  const states = {
    alive: new Set(alive),
    silent: new Set(brokers.filter((one) => one.state === "not answering").map((one) => one.id)),
    registered: new Set(brokers.map((one) => one.id)),
    hasQuorum,
    slowDisks: replication.slowDisks ?? [],
  };
  const diagnosePartition = (topic: TopicLayout, one: Placement, partition: number, election?: Election) => {
    // A replica that a reassignment is still adding does not count as missing.
    const replicas = one.replicaNodes.filter((id) => !one.adding.includes(id));
    const corruptFrom = onDisks?.damaged.get(replicaKey(one.leaderId, topic.name, partition));
    const awaited = onDisks?.awaited.get(replicaKey(one.leaderId, topic.name, partition));
    const corruptFollowers = one.replicaNodes.filter(
      (id) => id !== one.leaderId && onDisks?.damaged.has(replicaKey(id, topic.name, partition)),
    );
    const troubleOn = (broker: number) => onDisks?.troubleOf(broker, topic, partition) ?? null;
    const lacksProgress = (broker: number) => catchUpOf(replication, one.leaderId, broker)?.state === "no-progress";
    const stall = stallOf(replication, { topic: topic.name, partition }, one.leaderId);
    const reasons = [
      corruptFrom === undefined ? null : corruptionReason(corruptFrom, one),
      awaited === undefined ? null : producerStateReason(awaited),
      whyUnhealthy({ ...one, replicaNodes: replicas, election }, { ...states, troubleOn, lacksProgress }, topic.minIsr),
      one.isrNodes.some((id) => troubleOn(id) === "no-room") ? ISR_DISK_FULL : null,
      stall === null ? null : stallReason(stall),
      corruptFollowers.length === 0 ? null : corruptFollowersReason(corruptFollowers),
    ];
    return { minIsr: topic.minIsr, replicas, ...joinReasons(reasons.filter((reason) => reason !== null)) };
  };
  const diagnosed = new Map<Placement, ReturnType<typeof diagnosePartition>>();
  const unhealthy: UnhealthyPartition[] = [];
  for (const topic of layout)
    topic.partitions.forEach((one, partition) => {
      const election = one.leaderId < 0 ? elections.get(partitionKey({ topic: topic.name, partition })) : undefined;
      const isShared = onDisks === null && replication.stalled.size === 0 && one.leaderId >= 0;
      let found = isShared ? diagnosed.get(one) : undefined;
      if (found?.minIsr !== topic.minIsr)
        diagnosed.set(one, (found = diagnosePartition(topic, one, partition, election)));
      const { replicas, reason, codes } = found;
      if (codes.length > 0)
        unhealthy.push({
          topic: topic.name,
          partition,
          leader: one.leaderId,
          isr: one.isrNodes,
          replicas,
          reason,
          codes,
          ...(election?.wait && { election: election.wait }),
        });
    });
  return unhealthy;
}

export type SettingFindings = Awaited<ReturnType<typeof settingFindings>>;

/** Finds problems in the brokers' settings. */
export async function settingFindings(clients: ReadonlyMap<number, KafkaClient>, { internal, brokers }: Assessment) {
  const [first] = clients.values();
  const configs = await concurrentFlatMap(clients, async ([id, client]) => [
    { id, all: await visibleConfigs(client, id) },
  ]);
  return {
    /** The user lacks Describe on the cluster, so brokers do not report their own problems. */
    isRestricted: first !== undefined && (await nullOnError(first.may("describe"))) === false,
    missing: [
      ...(await uncreatableTopics(clients, new Set(internal), brokers.length)),
      ...(await tooFewRacks(clients, brokers)),
    ],
    emptyRacks: await brokersWithEmptyRack(clients, brokers),
    exposure: await exposureNotes(clients),
    overridden: configs.flatMap(({ id, all }) => overriddenSettings(id, all)),
    withCordon: configs.flatMap(({ id, all }) =>
      hasCordon(new Map(all.map((one) => [one.name, one.value]))) ? id : [],
    ),
    cordoned: configs.flatMap(({ id, all }) =>
      all.some(({ name, value }) => name === "cordoned.log.dirs" && value === "*") ? id : [],
    ),
  };
}

interface Reports {
  readonly quorumResponse: QuorumStatus;
  readonly states: ReadonlyMap<number, ReportedState>;
  /** Why running brokers could not join the cluster, by broker id. */
  readonly rejected: ReadonlyMap<number, string>;
  readonly settings: SettingFindings;
  readonly tiers?: Tiers | null;
  /** The racks of dedicated controllers, if they were read. */
  readonly controllers?: readonly RackedBroker[];
  /** Rates change with every poll, while an assessment may be cached. */
  readonly replication?: Replication;
  /** The command that restarts a broker, if `kontiki dev` runs the cluster. */
  readonly revive: string | null;
  /** Formats the commands that notes suggest. By default they are only quoted. */
  readonly adviser?: Adviser;
}

export function diagnose(assessment: Assessment, reports: Reports) {
  const {
    quorumResponse,
    states,
    rejected,
    settings,
    revive,
    adviser = adviserFor(null),
    replication = NOTHING_REPORTED,
    tiers = null,
  } = reports;
  const { layout, disks, infos, brokers, partitions, stranded, restoring, unchecked } = assessment;
  const shared = withCordons(assessment.sharedRacks, brokers, settings.cordoned);
  const { missing, exposure, overridden } = settings;
  const quorum = quorumResponse.kind === "led" ? describeMembers(quorumResponse.quorum) : null;
  const memory = memoryPressures(states);
  const certificates = certificateFindings(states);
  const criticalRack = quorumRack(quorum?.members ?? [], [...brokers, ...(reports.controllers ?? [])]);
  const tiered = tierFindings(tiers?.problems ?? [], adviser);
  const problems = [
    ...brokerStateProblems(brokers, rejected),
    // Without a quorum leader, the brokers' reports would only repeat that problem.
    ...(quorumResponse.kind === "leaderless" ? [quorumResponse.why] : brokerProblems(states)),
    ...(quorum === null ? [] : laggingVoters(quorum)),
    ...diskProblems(disks.statuses),
    ...memoryProblems(memory),
    ...certificateLines(certificates.filter(({ isProblem }) => isProblem)),
    ...replication.unanswered.map((id) => `broker ${id} did not report whether its partitions are stalled`),
    ...tiered.map(({ text }) => text),
    ...unansweredLines(tiers),
    ...assessment.impact,
    ...(restoring.length === 0 ? [] : [unfinishedRestoreProblem(restoring)]),
  ];
  const notes = [
    ...missingBrokerNotes(infos, layout, quorum, revive, adviser),
    ...missing.map(({ stopped, advice }) => `${stopped}: ${advice}`),
    ...restoring.slice(0, 1).map((topic) => unfinishedRestoreNote(topic, adviser)),
    ...(unchecked === 0
      ? []
      : [
          `${counted(unchecked, "topic")} could not be checked for an unfinished restore: this requires the DescribeConfigs permission`,
        ]),
    ...assessment.moving.map(
      ({ name, moving }) =>
        `${counted(moving, "partition")} of ${name} ${moving === 1 ? "is" : "are"} moving to other brokers`,
    ),
    ...leftoverThrottleNotes(assessment.leftoverThrottles, adviser),
    ...replicationNotes(assessment.stalled, replication.catchUps, adviser),
    ...(assessment.skew === null ? [] : [leaderSkewNote(assessment.skew, adviser)]),
    ...(shared.length === 0 ? [] : [sharedRacksNote(shared, adviser)]),
    ...(criticalRack === null ? [] : [quorumRackNote(criticalRack, adviser)]),
    ...rackNameNotes(brokers),
    ...missingZoneNotes(brokers, settings.emptyRacks),
    ...learnerNotes(quorum?.members ?? [], adviser),
    ...tiered.flatMap(({ detail, advice }) => [detail, advice]),
    ...deletedEarlyNotes(disks.deletedEarly, adviser),
    ...diskAdvice(disks.statuses, adviser),
    ...comparisonNotes(assessment.unhealthy, adviser),
    ...producerStateNotes(assessment.unhealthy, adviser),
    ...(stranded === undefined ? [] : [strandedNote(stranded, adviser)]),
    ...disks.notes,
    ...memoryNotes(memory),
    ...certificateLines(certificates.filter(({ isProblem }) => !isProblem)),
    ...overriddenNotes(overridden, adviser),
    ...exposure,
  ];
  const shortened = lossesByTopic(disks.deletedEarly).map(({ topic }) => topic);
  const caveats = [
    ...missing.map((one) => one.stopped),
    ...(shortened.length === 0 ? [] : [`records of ${someNames(shortened, 3)} were deleted early to free disk space`]),
    ...(shared.length === 0 ? [] : [sharedRacksText(shared.length)]),
    ...(criticalRack === null ? [] : [`the quorum depends on rack ${criticalRack.rack}`]),
    ...(settings.isRestricted
      ? ["the quorum, disks and certificates were not checked (this requires Describe on the cluster)"]
      : []),
    ...certificateCaveats(certificates),
  ];
  const but = caveats.length === 0 ? "" : `, but ${caveats.join(" and ")}`;
  const healthy = `${counted(partitions, "partition")} of ${counted(layout.length, "topic")}, all healthy${but}`;
  return {
    quorum,
    quorumRack: criticalRack,
    sharedRacks: shared,
    problems,
    notes,
    sentence: problems.length === 0 ? healthy : unhealthyText(problems),
  };
}

export const unhealthyText = (problems: readonly string[]): string => `not healthy: ${problems.join("; ")}`;

const SENTENCE_MAX = 300;

/** Like `unhealthyText`, but each problem gets its own line if one line would be too long to read. */
export function unhealthyLines(problems: readonly string[]): string {
  const sentence = unhealthyText(problems);
  return sentence.length > SENTENCE_MAX ? unhealthyText([problems.join(";\n  ")]) : sentence;
}

/** Describes the problem of a broker that has not joined its cluster, and therefore has no metadata. */
export function outsideProblem({ nodeId, troubles }: ReportedState, quorum: QuorumStatus): string {
  const why = quorum.kind === "leaderless" ? quorum.why : troubles.join("; ");
  return `broker ${nodeId} does not serve clients yet${why === "" ? "" : `: ${why}`}`;
}

function brokerStateProblems(brokers: readonly BrokerInfo[], rejected: ReadonlyMap<number, string>): readonly string[] {
  return brokers
    .filter((one) => one.state !== "up")
    .map(({ id, state }) => {
      const why = rejected.get(id);
      return `broker ${id} is ${state}${why === undefined ? "" : `, although its process is running${why === "" ? "" : `: ${why}`}`}`;
    });
}
