/**
 * Narrow plans that combine file damage with the other ways in which batches leave a log. Their logs have only a few
 * batches, so most damage is next to the log start offset, the log end offset, or a producer's last batch.
 */
import type { SeededRandom } from "../../sim-host/seeded-random.js";
import { logUniform } from "../faults/fault-context.js";
import { FILE_DAMAGE_KINDS } from "../faults/injector-registry.js";
import { IDS, load, type Profile, TOPIC, withConfigs } from "./narrow-plan-parts.js";
import type { ClientPlan } from "./plan-schema.js";
import { drawTimes } from "./random-plan.js";
import { drawSettings, drawTopicConfigs } from "./random-settings.js";
import { ACCOUNTS, drawCompaction, drawPace } from "./random-transactions.js";

const FAULTS_MS = 20_000;
const OTHER_KINDS: readonly string[] = ["power-loss", "kill-at-call", "disk-full", "disk-filled", "isolate"];
const NON_DURABLE = { "kontiki.acks.durable": "false" };

/** DeleteRecords, retention or both move the log start offset. */
export const damagedDeletions: Profile = (seeded) => {
  const hasBank = seeded.chance(0.5);
  const plan = shortLogs(seeded, {}, hasBank ? [bank(seeded)] : []);
  const cause = seeded.pick(["requests", "requests", "retention", "both"]);
  const retention = seeded.pick([{ "retention.ms": "5000" }, { "retention.bytes": "6000" }]);
  const admin: ClientPlan = { kind: "admin", name: "a1", everyMs: logUniform(seeded, 300, 2_000), trims: [TOPIC] };
  return {
    ...withConfigs(plan, {
      ...(cause !== "requests" && retention),
      ...(!hasBank && seeded.chance(0.4) && NON_DURABLE),
    }),
    clients: [...plan.clients, ...(cause === "retention" ? [] : [admin])],
  };
};

/** The cleaner runs often on a topic with few keys. */
export const damagedTable: Profile = (seeded) => {
  const table = { keys: seeded.pick([3, 10]), deleted: seeded.pick([0, 0.1, 0.4]) };
  const plan = shortLogs(seeded, { table }, []);
  const compacted = withConfigs(plan, drawCompaction(seeded.fork("compaction")));
  const settings = { ...plan.settings, "log.cleaner.backoff.ms": String(seeded.pick([300, 2_000])) };
  if (seeded.chance(0.5)) return { ...withConfigs(compacted, seeded.chance(0.4) ? NON_DURABLE : {}), settings };
  return {
    ...compacted,
    settings,
    topics: [...compacted.topics, { name: ACCOUNTS, partitions: 2, replicas: 3, configs: {} }],
    clients: [...plan.clients, { ...bank(seeded), topic: ACCOUNTS, table: { topic: TOPIC, ...table } }],
  };
};

/** One of the two idempotent producers writes so rarely that all of its batches may be deleted. */
function shortLogs(
  seeded: SeededRandom,
  producer: Partial<ClientPlan<"producer">>,
  others: readonly ClientPlan[],
): ReturnType<Profile> {
  const writer = (name: string, everyMs: number): readonly ClientPlan[] => {
    const size = { recordsPerBatch: seeded.pick([1, 3]), recordBytes: seeded.pick([20, 300]) };
    const timing = { everyMs, steady: false, requestTimeoutMs: seeded.pick([1_500, 5_000]) };
    return load(1, { name, ...size, ...timing, ...producer }).clients.filter(({ kind }) => kind === "producer");
  };
  const kinds = [
    ...seeded.shuffled(FILE_DAMAGE_KINDS).slice(seeded.below(3)),
    ...seeded.shuffled(OTHER_KINDS).slice(0, seeded.below(3)),
  ];
  const schedule = { ids: IDS, faultsMs: FAULTS_MS, everyMs: logUniform(seeded, 800, 2_000) };
  return {
    topics: [{ name: TOPIC, partitions: 2, replicas: 3, configs: drawTopicConfigs(seeded.fork("topic"), 0) }],
    clients: [
      ...writer("p1", logUniform(seeded, 300, 1_500)),
      ...writer("p2", 4_000),
      { kind: "reader", name: "r1", topic: TOPIC, maxWaitMs: 500, isolation: "read-committed" },
      ...others,
    ],
    settings: {
      ...drawSettings(seeded.fork("settings")),
      "offsets.topic.num.partitions": "1",
      "transaction.state.log.num.partitions": "1",
      "log.retention.check.interval.ms": "500",
    },
    faults: drawTimes(seeded.fork("faults"), seeded.shuffled(kinds), schedule),
    phases: { faultsMs: FAULTS_MS, healedMs: 60_000 },
  };
}

function bank(seeded: SeededRandom): ClientPlan<"bank"> {
  const everyMs = logUniform(seeded, 500, 2_000);
  return { kind: "bank", name: "bank", topic: TOPIC, members: 1, ...drawPace(seeded), everyMs };
}
