/** Generates transactional clients, producers for compacted topics, their topics, and KIP-848 consumer groups. */
import type { SeededRandom } from "../../sim-host/seeded-random.js";
import { logUniform } from "../faults/fault-context.js";
import type { ClientPlan, Plan, TopicPlan } from "./plan-schema.js";

export interface Drawn {
  readonly topics: readonly TopicPlan[];
  readonly clients: readonly ClientPlan[];
  readonly settings: Plan["settings"];
}

const BANKS = 0.3;
const COPIES = 0.3;
const TABLES = 0.3;
const CONSUMERS = 0.25;
export const ACCOUNTS = "accounts";
const BALANCES = "balances";
export const TABLE = "table";
const COPY = "copies";

/** @param topics the topics of the plan's other producers */
export function drawTransactions(
  seeded: SeededRandom,
  {
    nodes,
    topics: [first],
    settings,
  }: { readonly nodes: number; readonly topics: readonly TopicPlan[]; readonly settings: Plan["settings"] },
): Drawn {
  const topic = (name: string, partitions: number, configs: TopicPlan["configs"]): TopicPlan => ({
    name,
    partitions,
    replicas: Math.min(3, nodes),
    configs,
  });
  const topics: TopicPlan[] = [];
  const clients: ClientPlan[] = [];
  const banks = seeded.fork("banks");
  const hasBank = banks.chance(BANKS);
  if (hasBank) {
    const table = { topic: BALANCES, keys: banks.pick([3, 20]), deleted: 0.1 };
    const hasTable = banks.chance(0.4);
    topics.push(topic(ACCOUNTS, 2 + banks.below(3), drawSegments(banks.fork("topic"))));
    if (hasTable) topics.push(topic(BALANCES, 1, drawCompaction(banks.fork("table"))));
    clients.push(
      {
        kind: "bank",
        name: "bank",
        topic: ACCOUNTS,
        members: banks.pick([1, 1, 2]),
        ...drawPace(banks),
        ...(hasTable ? { table } : {}),
      },
      {
        kind: "reader",
        name: "teller",
        topic: ACCOUNTS,
        maxWaitMs: banks.pick([100, 500]),
        isolation: "read-committed",
      },
    );
  }
  const copies = seeded.fork("copies");
  // If its offsets expired, the copy job would copy everything again.
  const hasCopy = copies.chance(COPIES) && !("offsets.retention.minutes" in settings);
  if (hasCopy) {
    const from = hasBank && copies.chance(0.5) ? ACCOUNTS : (first?.name ?? ACCOUNTS);
    topics.push(topic(COPY, 1 + copies.below(3), drawSegments(copies.fork("topic"))));
    clients.push(
      {
        kind: "copy",
        name: "copy",
        from,
        to: COPY,
        group: "copiers",
        members: 1 + copies.below(2),
        ...drawPace(copies),
      },
      { kind: "reader", name: "proof", topic: COPY, maxWaitMs: 250, isolation: "read-committed" },
    );
  }
  const tables = seeded.fork("tables");
  if (tables.chance(TABLES)) {
    topics.push(topic(TABLE, 1 + tables.below(2), drawCompaction(tables.fork("topic"))));
    clients.push(
      {
        kind: "producer",
        name: "keeper",
        topic: TABLE,
        acks: -1,
        idempotent: tables.chance(0.7),
        codec: tables.pick(["none", "gzip"]),
        recordsPerBatch: tables.pick([1, 5]),
        recordBytes: 60,
        everyMs: Math.round(logUniform(tables, 60, 400)),
        inFlight: tables.pick([1, 5]),
        requestTimeoutMs: 5_000,
        table: { keys: tables.pick([3, 10, 50]), deleted: tables.pick([0, 0.1, 0.4]) },
      },
      {
        kind: "reader",
        name: "lookup",
        topic: TABLE,
        maxWaitMs: 250,
        isolation: tables.pick(["read-uncommitted", "read-committed"]),
      },
    );
  }
  const groups = seeded.fork("consumers");
  const hasGroup = groups.chance(CONSUMERS) && first !== undefined;
  if (hasGroup)
    clients.push({
      kind: "consumers",
      name: "c",
      group: "consumers",
      topics: [first.name],
      members: 1 + groups.below(3),
      commitEveryMs: groups.pick([500, 2_000]),
      churn: groups.pick([0, 0.02, 0.05]),
    });
  const draws = seeded.fork("settings");
  return {
    topics,
    clients,
    settings: {
      ...(hasBank || hasCopy
        ? {
            "transaction.state.log.num.partitions": String(draws.pick([1, 2])), // the default of 50 only slows the run
            "transaction.abort.timed.out.transaction.cleanup.interval.ms": String(draws.pick([500, 2_000, 10_000])),
          }
        : {}),
      ...(hasGroup
        ? {
            "group.consumer.min.session.timeout.ms": "6000",
            "group.consumer.session.timeout.ms": "6000",
            "group.consumer.min.heartbeat.interval.ms": "1000",
            "group.consumer.heartbeat.interval.ms": "1000",
            "group.consumer.assignment.interval.ms": String(draws.fork("groups").pick([0, 1_000])),
          }
        : {}),
      ...(draws.chance(0.6) ? { "log.cleaner.backoff.ms": String(draws.pick([300, 2_000])) } : {}),
    },
  };
}

export function drawPace(draws: SeededRandom) {
  return {
    everyMs: Math.round(logUniform(draws, 100, 1_000)),
    timeoutMs: draws.pick([2_000, 5_000, 10_000]),
    requestTimeoutMs: draws.pick([1_000, 3_000]),
  };
}

function drawSegments(draws: SeededRandom): TopicPlan["configs"] {
  return draws.chance(0.4) ? { "segment.index.bytes": "256", "index.interval.bytes": "0" } : {};
}

export function drawCompaction(draws: SeededRandom): TopicPlan["configs"] {
  return {
    "cleanup.policy": "compact",
    "internal.segment.bytes": String(draws.pick([2_048, 16_384])),
    "min.cleanable.dirty.ratio": draws.pick(["0.01", "0.5"]),
    "delete.retention.ms": String(draws.pick([0, 1_000, 10_000])),
  };
}
