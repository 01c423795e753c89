/** The console's cluster overview: health, nodes, traffic and lagging groups. */
import { SPANS } from "../../platform/base/counter-history.js";
import { addressText } from "../../platform/world/host-port-format.js";
import type { Coordination, NodeRow, Overview, OverviewQuery } from "../../protocol/reports/cluster-overview-types.js";
import { hasQuorum } from "../../client/admin/quorum.js";
import type { KafkaClient, ReportedState } from "../../client/cluster/kafka-client.js";
import { askQuorum } from "../voters/await-quorum-leader.js";
import { rejectedBrokers } from "../cluster/broker-reported-problems.js";
import { diagnose, outsideProblem, settingFindings, unhealthyText } from "../cluster/diagnosis.js";
import { activeController } from "../cluster/format-status-sections.js";
import { reviveAdvice } from "../common/find-dev-cluster.js";
import { activityText, type QuorumInfo } from "../voters/voter-and-learner-status.js";
import { adviserFor } from "../common/suggested-commands.js";
import type { ViewCache } from "./activity/view-cache.js";
import { scanHealth, type HealthScan } from "./activity/partition-health.js";
import { rounded, trafficOf } from "./activity/traffic.js";
import { type ViewPoll, withViewPoll } from "./activity/view-poll.js";
import { groupLags, undoneOf, withReasons } from "./group-lag.js";
import { largest, pageOf, ROW_COST_MS } from "./paging.js";
import { loadTiers } from "./activity/tiered-topics.js";

const LAGGING_MAX = 5;
const TROUBLES_MAX = 10;
const OUTSIDE_POLL_MS = 2_000;
const UNKNOWN: Coordination = { kind: "unknown", leader: null, term: null, text: "the controller is not known" };

export async function overview(
  client: KafkaClient,
  memory: ViewCache,
  { span = "1h", quick = false }: OverviewQuery = {},
  adviser = adviserFor(null),
): Promise<Overview> {
  const { state } = client.broker.greeting;
  if (state?.isServing === false) return outsideCluster(client, state);
  return withViewPoll(client, memory, async (visit) => {
    const down = visit.cluster.brokers.filter(({ isFenced }) => isFenced);
    const [seen, rejected, revive] = await Promise.all([
      scanHealth(visit, null, { wantsTraffic: true, span }),
      rejectedBrokers(client, down),
      down.length === 0 ? null : reviveAdvice(addressText(client.address)),
    ]);
    const { assessment, troubles } = seen;
    const { clients } = await visit.connections;
    const states = new Map<number, ReportedState>();
    for (const [id, { broker }] of clients) if (broker.greeting.state !== null) states.set(id, broker.greeting.state);
    const key = JSON.stringify([await visit.key(), assessment.brokers.length, assessment.internal]);
    const settings = await visit.cached(memory.settings, null, key, async () => {
      const value = await settingFindings(clients, assessment);
      return { value, costMs: 0, isPartial: [...clients.values()].some(({ ended }) => ended) };
    });
    const { quorum, problems, sentence, notes } = diagnose(assessment, {
      quorumResponse: seen.quorum,
      replication: seen.replication,
      tiers: await loadTiers(visit, null),
      states,
      rejected,
      settings,
      revive,
      adviser,
    });
    const groups = await groupLags(visit);
    const lagging = groups.filter(({ row }) => (undoneOf(row) ?? 0) > 0);
    visit.spend(lagging.length * ROW_COST_MS);
    const count = (health: string) => troubles.reduce((sum, one) => sum + (one.health === health ? one.count : 0), 0);
    const coordination = coordinationOf(visit, seen, states);
    return {
      clusterId: visit.cluster.clusterId,
      verdict: { healthy: problems.length === 0, sentence, notes },
      nodes: nodeRows(seen, quorum, coordination),
      coordination,
      topics: assessment.layout.length,
      partitions: {
        total: assessment.partitions,
        healthy: assessment.partitions - assessment.unhealthy.length,
        degraded: count("degraded"),
        impaired: count("impaired"),
        offline: count("offline"),
      },
      troubles: troubles.slice(0, TROUBLES_MAX),
      traffic: trafficOf(visit, seen.answers, SPANS[span]),
      groups: groups.length,
      lag: lagging.reduce((sum, { row }) => sum + (row.lag ?? 0), 0),
      lagging: await withReasons(
        visit,
        pageOf(lagging, ({ row }) => largest(undoneOf(row)), { limit: LAGGING_MAX }).rows,
        {
          quick,
        },
      ),
    };
  });
}

async function outsideCluster(client: KafkaClient, state: ReportedState): Promise<Overview> {
  const sentence = unhealthyText([outsideProblem(state, await askQuorum(client))]);
  return {
    atMs: client.connectOptions.clock.wallMs(),
    nextMs: OUTSIDE_POLL_MS,
    gaps: ["this broker has not received the cluster metadata yet"],
    clusterId: "",
    verdict: { healthy: false, sentence, notes: [] },
    nodes: [],
    coordination: UNKNOWN,
    topics: 0,
    partitions: { total: 0, healthy: 0, degraded: 0, impaired: 0, offline: 0 },
    troubles: [],
    traffic: null,
    groups: 0,
    lag: 0,
    lagging: [],
  };
}

function coordinationOf(
  visit: ViewPoll,
  { quorum }: HealthScan,
  states: ReadonlyMap<number, ReportedState>,
): Coordination {
  if (quorum.kind === "leaderless")
    return { kind: "quorum", leader: null, term: null, text: "the quorum has no leader" };
  if (quorum.kind === "led") {
    const { leader, term } = quorum.quorum;
    return { kind: "quorum", leader, term, text: `node ${leader} leads the quorum in term ${term}` };
  }
  if (hasQuorum(visit.client)) return UNKNOWN;
  const leader = activeController(visit.cluster.controllerId, states);
  return leader < 0
    ? { kind: "zookeeper", leader: null, term: null, text: "no broker is the controller" }
    : { kind: "zookeeper", leader, term: null, text: `broker ${leader} is the controller` };
}

function nodeRows(seen: HealthScan, quorum: QuorumInfo | null, { kind, leader }: Coordination): readonly NodeRow[] {
  const { infos } = seen.assessment;
  const members = quorum?.members ?? [];
  const ids = new Set([...infos, ...members].map(({ id }) => id));
  return [...ids]
    .sort((a, b) => a - b)
    .map((id) => {
      const [broker, member] = [infos.find((one) => one.id === id), members.find((one) => one.id === id)];
      const response = seen.answers.answers.get(id);
      const disks = response?.disks.filter(({ state }) => state !== "failed") ?? [];
      const bytes = (of: "totalBytes" | "freeBytes") => disks.reduce((sum, one) => sum + one[of], 0);
      const rates = response?.traffic?.rates ?? undefined;
      return {
        id,
        state: broker?.state ?? null,
        address: broker?.address ?? null,
        rack: broker?.rack ?? null,
        role: member?.role ?? (kind === "zookeeper" && id === leader ? "leader" : null),
        activity: member === undefined ? null : activityText(member),
        leaders: seen.leaders.get(id) ?? 0,
        replicas: broker?.replicas ?? 0,
        disk: disks.length === 0 ? null : { totalBytes: bytes("totalBytes"), freeBytes: bytes("freeBytes") },
        bytesIn: rates === undefined ? null : rounded(rates.bytesIn),
        bytesOut: rates === undefined ? null : rounded(rates.bytesOut),
      };
    });
}
