/** `kontiki status`: brokers, the quorum, and everything that is not healthy, with the reason. */
import { table } from "../../platform/base/terminal-table.js";
import { counted } from "../../platform/base/plurals.js";
import { totalSizes } from "../../platform/base/tier-report.js";
import { describeTier } from "../../client/admin/describe-tier.js";
import { describeElections } from "../../client/admin/elections.js";
import { describeReplication } from "../../client/admin/describe-replication-progress.js";
import { nullOnError } from "../../client/cluster/errors.js";
import { type ClusterClient, withClusterClient } from "../../client/cluster/cluster-client.js";
import type { KafkaClient, ReportedState } from "../../client/cluster/kafka-client.js";
import { adviserFor } from "../common/suggested-commands.js";
import { type CommandResult, UNHEALTHY } from "../common/command-result.js";
import { readBack } from "../common/read-back.js";
import { askQuorum, waitForElection } from "../voters/await-quorum-leader.js";
import { brokerStates, hasHungDisk, rejectedBrokers } from "./broker-reported-problems.js";
import { stateText } from "./brokers.js";
import { certificateFindings } from "./certificate-status.js";
import {
  assess,
  diagnose,
  diskFindings,
  outsideProblem,
  settingFindings,
  unhealthyLines,
  unhealthyText,
} from "./diagnosis.js";
import { disksText } from "./disk-status.js";
import { disksIn, logDirsOf } from "./disk-usage.js";
import { isPassing, partitionsTable, reasonsTable } from "./unhealthy-partition-causes.js";
import { leaderlessIn, readLayout } from "./partition-layout.js";
import { memoryPressures } from "./memory-budget-warnings.js";
import { controllerRacks } from "./node-placement.js";
import { readReplication } from "./replication-status.js";
import { corruptReplicaStatuses, repairNotes, scrubStatuses, scrubText } from "./scrub-status.js";
import { controllerText, quorumText } from "./format-status-sections.js";
import { readTiers, tierSizesText } from "./tier-status.js";

/** How long to recheck transient problems, such as those after a startup, before reporting them. */
const SETTLING = { forMs: 1_500, everyMs: 100 };

interface StatusOptions {
  /** Prints one line per unhealthy partition instead of one per reason. */
  readonly all: boolean;
  /** False if the output is embedded in another report, where the hint about --all does not apply. */
  readonly hasOptions?: boolean;
  /** Prints a progress message while the command waits. */
  readonly note?: (text: string) => void;
  /** The command that restarts a broker, if `kontiki dev` runs the cluster. */
  readonly revive?: string | null;
  /** The bootstrap address as the user typed it, for use in suggested commands. */
  readonly bootstrap?: string;
}

export async function status(
  client: KafkaClient,
  options: StatusOptions = { all: false },
): Promise<StatusSnapshot["result"]> {
  const read = async (): Promise<StatusSnapshot> => {
    const state = await client.reportedState();
    return state?.isServing === false
      ? outsideCluster(client, state)
      : withClusterClient(client, (cluster) => readStatus(cluster, options));
  };
  return (await readBack(client.connectOptions.clock, SETTLING, read, ({ mayPass }) => !mayPass)).state.result;
}

export type StatusReport = Awaited<ReturnType<typeof readStatus>>["result"]["data"];

interface StatusSnapshot {
  readonly result: CommandResult & { readonly data: StatusReport };
  readonly mayPass: boolean;
}

/** Builds the status from a broker that has not joined its cluster, and therefore has no metadata. */
async function outsideCluster(client: KafkaClient, state: ReportedState): Promise<StatusSnapshot> {
  const problem = outsideProblem(state, await askQuorum(client));
  const data = {
    clusterId: "",
    healthy: false,
    problems: [problem],
    brokers: [],
    cordoned: [],
    quorum: null,
    partitions: 0,
    unhealthy: [],
    stalled: [],
    catchUps: [],
    leaderSkew: null,
    leftoverThrottles: [],
    sharedRacks: [],
    quorumRack: null,
    memory: [],
    certificates: [],
    overridden: [],
    disks: [],
    scrubs: [],
    corruptReplicas: [],
    notes: [],
  };
  return { result: { text: unhealthyText([problem]), data, exitCode: UNHEALTHY }, mayPass: true };
}

async function readStatus(brokerClients: ClusterClient, options: StatusOptions) {
  const client = brokerClients.first;
  const { all, hasOptions = true, note = () => undefined, revive = null, bootstrap } = options;
  let isConnected = false;
  const [connections, quorumResponse] = await Promise.all([
    brokerClients.everyBroker().finally(() => (isConnected = true)),
    waitForElection(client, note).then((quorumResponse) => {
      // Report this early, because frozen nodes delay the remaining checks by seconds.
      if (quorumResponse.kind === "leaderless" && !isConnected) note(quorumResponse.why);
      return quorumResponse;
    }),
  ]);
  const { clients, cluster } = connections;
  const { layout, metadata } = await readLayout(client, null);
  const hasQuorum = quorumResponse.kind !== "leaderless";
  const elections = await describeElections(client, leaderlessIn(layout), hasQuorum);
  const alive = metadata.brokers;
  const down = cluster.brokers.filter(({ brokerId, isFenced }) => isFenced || !alive.includes(brokerId));
  const [states, rejected] = await Promise.all([brokerStates(clients), rejectedBrokers(client, down)]);
  // DescribeLogDirs would wait for a disk that hangs.
  const logDirs = await logDirsOf(new Map([...clients].filter(([id]) => !hasHungDisk(states.get(id)))));
  const found = diskFindings(disksIn(logDirs));
  const scrubs = scrubStatuses(logDirs);
  const replication = await readReplication(states, (id) =>
    nullOnError(brokerClients.atBroker(id, describeReplication)),
  );
  const tiers = await readTiers(states, (id) =>
    nullOnError(brokerClients.atBroker(id, (broker) => describeTier(broker, null))),
  );
  const tiered = tiers?.topics ?? [];
  const assessment = assess(layout, { connections, alive, disks: found, hasQuorum, replication, elections });
  const { brokers, partitions, unhealthy } = assessment;
  const settings = await settingFindings(clients, assessment);
  const adviser = adviserFor(bootstrap ?? null);
  const controllers = await controllerRacks(brokerClients, quorumResponse, brokers);
  const reports = { controllers, quorumResponse, states, rejected, settings, revive, adviser, replication, tiers };
  const { quorum, quorumRack, problems, sentence, ...diagnosis } = diagnose(assessment, reports);
  const notes = [...diagnosis.notes, ...repairNotes(scrubs)];
  const disks = found.statuses;
  const cordoned = [...settings.withCordon].sort((a, b) => a - b);
  const rows = brokers.map((one) => [
    one.id,
    one.address ?? "-",
    one.rack ?? "-",
    stateText({ ...one, cordoned: cordoned.includes(one.id) }),
  ]);
  const text = [
    `cluster ${cluster.clusterId}`,
    "",
    table(["BROKER", "ADDRESS", "RACK", "STATE"], rows),
    "",
    ...(quorumResponse.kind === "undescribed" ? controllerText(metadata.controller, states) : quorumText(quorum)),
    ...disksText(disks),
    ...scrubText(scrubs),
    ...(tiered.length === 0
      ? []
      : [`${counted(tiered.length, "tiered topic")}: ${tierSizesText(totalSizes(tiered))}`, ""]),
    problems.length === 0 ? sentence : unhealthyLines(problems),
    ...(unhealthy.length === 0
      ? []
      : all
        ? ["", partitionsTable(unhealthy)]
        : ["", reasonsTable(unhealthy), ...(hasOptions ? ["use --all to list each partition"] : [])]),
    ...notes.map((note) => `note: ${note}`),
  ].join("\n");
  const healthy = problems.length === 0;
  const data = {
    clusterId: cluster.clusterId,
    healthy,
    problems,
    brokers,
    cordoned,
    quorum,
    partitions,
    unhealthy,
    stalled: assessment.stalled,
    catchUps: replication.catchUps,
    leaderSkew: assessment.skew,
    leftoverThrottles: assessment.leftoverThrottles,
    sharedRacks: diagnosis.sharedRacks,
    quorumRack,
    memory: memoryPressures(states),
    certificates: certificateFindings(states),
    overridden: settings.overridden,
    disks,
    scrubs,
    corruptReplicas: corruptReplicaStatuses(logDirs),
    ...(tiers !== null && { tier: { ...totalSizes(tiered), topics: tiered.length, problems: tiers.problems } }),
    notes,
  };
  const mayPass =
    !healthy &&
    quorumResponse.kind !== "leaderless" &&
    brokers.every((one) => one.state === "up" || rejected.has(one.id)) &&
    unhealthy.every(isPassing);
  return { result: { text, data, exitCode: healthy ? 0 : UNHEALTHY }, mayPass };
}
