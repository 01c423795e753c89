/**
 * A plan describes a run as data. It is generated from a seed (plan/random-plan.ts) or read from JSON
 * (plan/read-saved-plan.ts), and can be replayed and shrunk. All other randomness comes from a separate generator for
 * each link, disk, client and node, so that removing one element does not affect the others.
 */
import { SHARE_NAMES } from "../../../platform/world/memory-budget-split.js";
import { topicSetting } from "../../../controller/metadata/topic-settings.js";
import { invalidReason } from "../../../controller/metadata/parse-setting-value.js";
import {
  type Field,
  flag,
  ids,
  list,
  MANY,
  ms,
  object,
  type Of,
  oneOf,
  optional,
  record,
  reject,
  text,
  topic,
  whole,
  within,
} from "./field-validators.js";

export const NODES_MAX = 9;
const share = within(0, 1);
const members = whole(1, 100);
/** The number of distinct keys, and the fraction of records that are tombstones. */
const table = { keys: whole(1), deleted: share };
const isolation = oneOf("read-uncommitted", "read-committed");
/** client.rack: the consumer reads from a replica in this rack, if the leader names one. */
const rack = optional(text);

const setting: Field<string> = (value, at) =>
  typeof value === "string" ? value : reject(value, at, 'must be text, as "100"');

const configs = record((name) => (value, at, around) => {
  const known = topicSetting(name);
  const wrong = known === null ? "unknown topic setting" : invalidReason(known, setting(value, at, around));
  return wrong === null ? String(value) : reject(value, at, wrong);
});

const CLIENTS = {
  producer: {
    topic,
    acks: oneOf(-1, 0, 1),
    idempotent: flag,
    codec: oneOf("none", "gzip", "snappy", "lz4"),
    recordsPerBatch: whole(1),
    recordBytes: whole(1),
    /** The interval between batches for one partition. */
    everyMs: ms(1),
    /** Sends at exact intervals, without the random pauses in which a slow follower could catch up. */
    steady: optional(flag),
    inFlight: whole(1),
    requestTimeoutMs: ms(1),
    /**
     * The metadata refresh interval, like `metadata.max.age.ms`. By default, metadata is refreshed only after errors.
     */
    looksEveryMs: optional(ms(1)),
    table: optional(object(table)),
  },
  /** Reads all partitions of a topic from the beginning, and then follows new records. */
  reader: {
    topic,
    maxWaitMs: ms(0),
    isolation,
    rack,
    /** During the fault phase, the reader restarts from the beginning at about this interval. */
    replayEveryMs: optional(ms(1)),
  },
  /** Members of one classic group; each may crash, pause and return at random. */
  group: {
    group: text,
    topics: list(topic),
    members,
    static: flag,
    sessionMs: ms(1),
    commitEveryMs: ms(1),
    churn: share,
    /** All members leave the group for this time, so that its offsets may expire. */
    away: optional(object({ fromMs: ms(0), untilMs: ms(0) })),
    rack,
  },
  /** Members of one group with the consumer protocol (KIP-848). */
  consumers: { group: text, topics: list(topic), members, commitEveryMs: ms(1), churn: share, rack },
  /**
   * Members of one share group (KIP-932), which begins at the start of each log. The group's settings are set before
   * the topics are created.
   */
  "share-group": {
    group: text,
    topics: list(topic),
    members,
    isolation,
    lockMs: whole(1_000, 60_000),
    deliveryLimit: whole(2, 10),
    /** The maximum number of record locks per partition. */
    locksMax: whole(100, 4_000),
    deadLetters: optional(object({ topic, copies: flag })),
    acquire: oneOf("batch-optimized", "record-limit"),
    maxRecords: whole(1),
    /** The typical time to process the records of one response. */
    workMs: ms(0),
    /**
     * The fractions of records that are released, rejected, never acknowledged, or released on every delivery. The rest
     * are accepted.
     */
    records: object({ released: share, rejected: share, abandoned: share, poisoned: share }),
    /** The fraction of responses whose processing outlasts the record lock, with or without a renewal. */
    slow: share,
    churn: share,
  },
  /** Transfers money between the partitions of a topic, in transactions; members share one transactional id. */
  bank: {
    topic,
    members,
    everyMs: ms(1),
    /** Timeout of transactions. */
    timeoutMs: ms(1),
    requestTimeoutMs: ms(1),
    /** A compacted topic that each transfer also writes to. */
    table: optional(object({ topic, ...table })),
  },
  /** Copies a topic in transactions; the members share its partitions. */
  copy: {
    from: topic,
    to: topic,
    group: text,
    members,
    everyMs: ms(1),
    timeoutMs: ms(1),
    requestTimeoutMs: ms(1),
    rack,
  },
  /** Reads a group's committed offsets of these topics. */
  onlooker: { group: text, topics: list(topic), everyMs: ms(1) },
  /** Reassigns partitions of these topics, each to a number of replicas within these bounds. */
  reassigner: {
    everyMs: ms(1),
    /** The fraction of its requests that are preferred leader elections instead. */
    elections: optional(share),
    topics: list(
      object({
        name: (value, at, around) =>
          oneOf(
            ...around.topics,
            "__consumer_offsets",
            "__transaction_state",
            "__share_group_state",
          )(value, at, around),
        least: whole(1, NODES_MAX),
        most: whole(1, NODES_MAX),
      }),
    ),
  },
  /** Moves replicas of these topics between these log directories. */
  "disk-mover": { everyMs: ms(1), topics: list(text), folders: list(text) },
  /** Creates, alters and deletes topics of its own, grows partitions, deletes records, elects preferred leaders. */
  admin: {
    everyMs: ms(1),
    /** The settings of its topics. With `remote.log.delete.on.disable`, it also turns tiering off and on. */
    configs: optional(configs),
    /** It only deletes records, from these topics of the plan, and has no topics of its own. */
    trims: optional(list(topic)),
  },
  /** Each member registers and reads schemas on one broker. Requires `kontiki.schemas.listener`. */
  registrar: { members, everyMs: ms(1) },
  /** Removes voters from the quorum and adds them again, one at a time. */
  "voter-admin": { everyMs: ms(1) },
} as const;

type Kind = keyof typeof CLIENTS;
/** The plan for a client of the given kinds, or of any kind by default. */
export type ClientPlan<Kinds extends Kind = Kind> = {
  [K in Kinds]: { readonly kind: K; readonly name: string } & Of<(typeof CLIENTS)[K]>;
}[Kinds];

const client: Field<ClientPlan> = (value, at, around) => {
  const kinds = Object.keys(CLIENTS) as Kind[];
  const { kind } = object({ kind: oneOf(...kinds), name: text })(value, at, around);
  object(CLIENTS[kind])(value, at, around);
  return value as ClientPlan; // validated above
};

/** Parameters of all kinds of faults. An interval of 0 would stop time. */
const WITH: { readonly [name: string]: Field<number | string | boolean> } = {
  afterMs: ms(0),
  answers: flag,
  apartMs: ms(0),
  api: within(-1, 1_000),
  back: flag,
  brokers: flag,
  byMs: within(-86_400_000, 86_400_000),
  bytes: within(0, 2 ** 40),
  call: within(1, MANY),
  callMs: ms(0),
  clients: flag,
  /** Targets the node of the active controller, if there is one, instead of the fault's listed nodes. */
  controller: flag,
  /** How many files are damaged on each node. */
  count: whole(1, 100),
  damage: oneOf("flipped", "removed", "shortened", "unreadable"),
  downMs: ms(1),
  everyMs: ms(1),
  file: oneOf("any", "segment", "oldest", "closed", "newest", "journal", "hole", "non-durable-list"),
  flips: within(1, MANY),
  folder: whole(0),
  from: oneOf("all", "one"),
  /** Also damages records that a running broker still serves without verifying their checksums. */
  hot: flag,
  how: oneOf("kill", "power"),
  lateMs: ms(0),
  leaderFalls: flag,
  ms: ms(1),
  rate: within(0.5, 2),
  remounted: flag,
  reserves: within(0, 100),
  reset: flag,
  restart: oneOf("none", "kill", "power", "stop"),
  role: oneOf("controller", "broker", "both"),
  share,
  slowness: within(1, MANY),
  /** Also restores a copy of a disk that is older than a topic's `delete.retention.ms`. */
  stale: flag,
  state: oneOf("stalled", "black-hole"),
  syncMs: ms(0),
  taken: oneOf("running", "stopped"),
  to: oneOf("all", "one"),
  transactions: flag,
  upMs: ms(1),
  way: oneOf("in", "out"),
  ways: oneOf("both", "out", "in"),
  what: oneOf("process", "machine"),
};

export const FAULT = object({
  /** A kind that is listed in faults/injector-registry.ts, as read-saved-plan.ts verifies. */
  kind: text,
  atMs: ms(0),
  /** Duration. */
  forMs: ms(0),
  /** Ids of nodes, or of members of the ensemble for faults of ZooKeeper. */
  nodes: ids,
  with: record(
    (name) =>
      (Object.hasOwn(WITH, name) ? WITH[name] : undefined) ??
      ((value, at) => reject(value, at, `no fault has this parameter; known are ${Object.keys(WITH).join(", ")}`)),
  ),
});
export type FaultPlan = ReturnType<typeof FAULT>;

const TOPIC = object({
  name: (value, at) =>
    typeof value === "string" && /^(?!\.{1,2}$)[a-zA-Z0-9._-]{1,249}$/.test(value)
      ? value
      : reject(value, at, "must be letters, digits, dots, - and _"),
  partitions: whole(1, 1_000),
  replicas: (value, at, around) => whole(1, around.nodes)(value, at, around),
  /** The brokers on which the replicas are placed in turn. By default, the controller chooses. */
  brokers: optional(ids),
  configs,
  /** Settings that are changed later, when the topic has records. */
  altered: optional(object({ atMs: ms(0), configs })),
});
export type TopicPlan = ReturnType<typeof TOPIC>;

const version: Field<1> = (value, at) =>
  value === 1 ? 1 : reject(value, at, "must be 1, the only version that this build supports");

const node: Field<number> = (value, at, around) => whole(1, around.nodes)(value, at, around);

/** The slow hardware of one node. It applies from `fromMs` until the cluster has recovered from all faults. */
const HARDWARE = object({
  node,
  fromMs: ms(0),
  /** The latency and bandwidth of the node's links to the other nodes. */
  roundTripMs: optional(ms(0)),
  bytesPerSecond: optional(whole(1, 2 ** 40)),
  /** Extra latency for every fsync. */
  syncDelayMs: optional(ms(0)),
});

const shareLimit =
  (name: string): Field<number> =>
  (value, at, around) => {
    oneOf(...SHARE_NAMES)(name, at, around);
    return whole(1, 2 ** 40)(value, at, around);
  };

export const PLAN = {
  version,
  seed: text,
  /**
   * The number of nodes. They have ids 1 to n and run on machines "n1", "n2" and so on. In Raft mode, they are both
   * brokers and controllers.
   */
  nodes: whole(1, NODES_MAX),
  /** The number of nodes, starting with node 1, that are also controllers. Defaults to all nodes. */
  voters: optional(node),
  /** Defaults to Raft. With ZooKeeper, the ensemble runs on machines "z1" to "z3". */
  coordination: optional(oneOf("raft", "zookeeper")),
  /**
   * The durations of the phases: first faults are injected, then the `core` nodes must work alone, and finally all
   * faults end.
   */
  phases: object({
    faultsMs: ms(0),
    coreMs: ms(0),
    healedMs: ms(0),
    /** Once the cluster is healthy, preferred replicas must lead within this time. Not checked by default. */
    balancedMs: optional(ms(0)),
  }),
  /** Nodes that must work alone in the second phase: a majority of the voters. */
  core: ids,
  /** Settings of every node, by Kafka's names. */
  settings: record(() => setting),
  /** The `broker.rack` of each node, in id order. By default, nodes have no rack. */
  racks: optional(list(text)),
  /** Typical delays before a process is restarted; one is picked at random each time. */
  restartMs: optional(list(ms(0))),
  /** The size of the ballast files, which nodes delete to free space on a full disk. By default, there are none. */
  ballastBytes: optional(whole(0, 2 ** 24)),
  hardware: optional(list(HARDWARE)),
  /** The byte limits of memory budget shares by name, and the number of steps after which long-running work yields. */
  memory: optional(object({ shares: record(shareLimit), sliceSteps: whole(1) })),
  /** The round-trip time of the bucket, and the number of objects in each page of a listing. */
  bucket: optional(object({ latencyMs: ms(0), pageSize: whole(1, 1_000) })),
  /** Unused topics with large settings add about this much to the metadata. */
  metadataBytes: optional(whole(0, 2 ** 24)),
  topics: list(TOPIC),
  clients: list(client),
  /** The faults, ordered by start time. */
  faults: list(FAULT),
};
export type Plan = Of<typeof PLAN>;
