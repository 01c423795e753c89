/** Adds share groups to a plan, with a topic of jobs for them, and settings under which their state is soon pruned. */
import type { SeededRandom } from "../../sim-host/seeded-random.js";
import { logUniform } from "../faults/fault-context.js";
import { SHARE_STATE_TOPIC } from "../oracle/share-history.js";
import type { ClientPlan, Plan, TopicPlan } from "./plan-schema.js";
import { drawTopicConfigs } from "./random-settings.js";
import { ACCOUNTS, drawPace, TABLE } from "./random-transactions.js";

const JOBS = "jobs";
export const DEAD_LETTERS = "dlq.jobs";

export function withShareGroups(seeded: SeededRandom, plan: Plan): Plan {
  const topic = (name: string, partitions: number, configs: TopicPlan["configs"] = {}): TopicPlan => ({
    name,
    partitions,
    replicas: Math.min(3, plan.nodes),
    configs,
  });
  const has = (name: string) => plan.topics.some((one) => one.name === name);
  const addsBank = !has(ACCOUNTS) && seeded.fork("bank").chance(0.3);
  const others = [...(addsBank || has(ACCOUNTS) ? [ACCOUNTS] : []), ...(has(TABLE) ? [TABLE] : [])];
  const groups = Array.from({ length: seeded.fork("groups").pick([1, 1, 2]) }, (_, i) =>
    drawGroup(seeded.fork(`group ${i}`), i + 1, others),
  );
  const jobs = seeded.fork("jobs");
  const partitions = 1 + jobs.below(3);
  const { "kontiki.acks.durable": _, ...configs } = drawTopicConfigs(jobs.fork("topic"), jobs.pick([0, 0, 1]));
  const letterConfigs = {
    "errors.deadletterqueue.group.enable": "true",
    // With this setting, dead letters have to wait while any replica is down.
    ...(seeded.fork("letters").chance(0.3) && { "min.insync.replicas": "3" }),
  };
  const bank: ClientPlan = {
    kind: "bank",
    name: "bank",
    topic: ACCOUNTS,
    members: 1,
    ...drawPace(seeded.fork("pace")),
  };
  return {
    ...plan,
    settings: {
      ...(addsBank && { "transaction.state.log.num.partitions": "1" }),
      ...plan.settings,
      ...drawSettings(seeded.fork("settings")),
    },
    topics: [
      ...plan.topics,
      topic(JOBS, partitions, configs),
      ...(addsBank ? [topic(ACCOUNTS, 2)] : []),
      ...(groups.some(({ deadLetters }) => deadLetters !== undefined)
        ? [topic(DEAD_LETTERS, 1 + jobs.below(2), letterConfigs)]
        : []),
    ],
    clients: [
      ...plan.clients.map((client) =>
        client.kind === "reassigner"
          ? {
              ...client,
              topics: [...client.topics, ...[JOBS, SHARE_STATE_TOPIC].map((name) => ({ name, least: 2, most: 3 }))],
            }
          : client,
      ),
      drawProducer(jobs.fork("producer"), partitions),
      ...(addsBank ? [bank] : []),
      ...groups,
    ],
  };
}

function drawProducer(draws: SeededRandom, partitions: number): ClientPlan {
  return {
    kind: "producer",
    name: "employer",
    topic: JOBS,
    acks: -1,
    idempotent: draws.chance(0.7),
    codec: draws.pick(["none", "none", "gzip", "lz4"]),
    recordsPerBatch: draws.pick([1, 3, 10, 25]),
    recordBytes: draws.pick([20, 200]),
    everyMs: Math.round(logUniform(draws, 250, 700) * partitions),
    inFlight: draws.pick([1, 5]),
    requestTimeoutMs: 5_000,
  };
}

/** @param others topics that the group may consume in addition to the jobs topic */
function drawGroup(draws: SeededRandom, number: number, others: readonly string[]): ClientPlan<"share-group"> {
  const topics = [JOBS, ...others.filter((name) => draws.chance(name === ACCOUNTS ? 0.8 : 0.3))];
  return {
    kind: "share-group",
    name: `s${number}`,
    group: `workers-${number}`,
    topics,
    members: draws.pick([1, 2, 2, 3]),
    isolation: draws.chance(0.7) ? "read-committed" : "read-uncommitted",
    lockMs: draws.pick([1_000, 2_000, 4_000]),
    deliveryLimit: draws.pick([2, 2, 3, 5]),
    locksMax: draws.pick([100, 100, 2_000]),
    ...(draws.chance(0.6) ? { deadLetters: { topic: DEAD_LETTERS, copies: draws.chance(0.7) } } : {}),
    acquire: draws.pick(["batch-optimized", "record-limit"]),
    maxRecords: draws.pick([2, 7, 50, 500]),
    workMs: draws.pick([50, 200, 400]),
    records: {
      released: draws.pick([0, 0.05, 0.2]),
      rejected: draws.pick([0, 0.02, 0.1]),
      abandoned: draws.pick([0, 0.01, 0.05]),
      poisoned: draws.pick([0, 0.03]),
    },
    slow: draws.pick([0, 0.03, 0.1]),
    churn: draws.pick([0, 0.02, 0.1]),
  };
}

function drawSettings(draws: SeededRandom): Plan["settings"] {
  const pick = (...values: readonly number[]) => String(draws.pick(values));
  return {
    "group.share.min.record.lock.duration.ms": "1000",
    "group.share.min.session.timeout.ms": "6000",
    "group.share.session.timeout.ms": "6000",
    "group.share.min.heartbeat.interval.ms": "1000",
    "group.share.heartbeat.interval.ms": "1000",
    "group.share.assignment.interval.ms": pick(0, 1_000),
    "share.coordinator.state.topic.num.partitions": pick(1, 2), // the default of 50 only slows the run
    "share.coordinator.state.topic.segment.bytes": pick(4_096, 16_384), // this size also triggers pruning
    "share.coordinator.snapshot.update.records.per.snapshot": pick(0, 5, 5, 50),
  };
}
