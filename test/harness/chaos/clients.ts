/**
 * Runs the simulator's clients on real connections, and checks what they observe with the simulator's oracle. Each
 * client has its own World, so that it can crash and restart without any of its state.
 */
import { NO_RPC } from "../../../src/platform/host/rpc/no-rpc.js";
import { openLog } from "../../../src/platform/host/logging/logger.js";
import { type HostWorld, makeWorld } from "../../../src/platform/host/create-real-world.js";
import type { FinalPosition } from "../../../src/testing/simulator/oracle/client-operation-history.js";
import type { Partition } from "../../../src/testing/simulator/oracle/client-operation-types.js";
import { Oracle } from "../../../src/testing/simulator/oracle/oracle.js";
import type { Allowances } from "../../../src/testing/simulator/oracle/rule-interface.js";
import type { ClientPlan, TopicPlan } from "../../../src/testing/simulator/plan/plan-schema.js";
import type { Counts } from "../../../src/testing/simulator/run-types.js";
import type { SeededRandom } from "../../../src/testing/sim-host/seeded-random.js";
import { TopicAdmin, adminTopics } from "../../../src/testing/simulator/workload/topic-admin.js";
import {
  type Actor,
  type ClientProcess,
  ClientContext,
  type Site,
} from "../../../src/testing/simulator/workload/client-context.js";
import { FinalReader } from "../../../src/testing/simulator/workload/final-reader.js";
import { ClassicGroupMember } from "../../../src/testing/simulator/workload/classic-group-member.js";
import { OffsetMonitor } from "../../../src/testing/simulator/workload/offset-monitor.js";
import { Producer } from "../../../src/testing/simulator/workload/producer.js";
import { StandaloneConsumer } from "../../../src/testing/simulator/workload/standalone-consumer.js";
import { Reassigner } from "../../../src/testing/simulator/workload/reassigner.js";
import { TopicSetup } from "../../../src/testing/simulator/workload/topic-setup.js";
import {
  drawVersions,
  NEWEST,
  type Versions,
} from "../../../src/testing/simulator/workload/request-building-helpers.js";

export const TOPICS: readonly TopicPlan[] = [
  { name: "ledger", partitions: 8, replicas: 3, configs: {} },
  { name: "events", partitions: 4, replicas: 3, configs: {} },
  { name: "gauges", partitions: 2, replicas: 3, configs: {} },
];

const producer = (
  name: string,
  topic: string,
  more: Partial<Extract<ClientPlan, { kind: "producer" }>>,
): ClientPlan => ({
  kind: "producer",
  name,
  topic,
  acks: -1,
  idempotent: true,
  codec: "none",
  recordsPerBatch: 200,
  recordBytes: 40,
  everyMs: 400,
  inFlight: 5,
  requestTimeoutMs: 5_000,
  ...more,
});

/** About 10,000 records per second on a healthy cluster. */
const CLIENTS: readonly ClientPlan[] = [
  producer("p1", "ledger", {}),
  producer("p2", "ledger", { codec: "lz4", recordBytes: 100 }),
  producer("p3", "events", { codec: "gzip", recordsPerBatch: 100, inFlight: 2 }),
  producer("p4", "events", { idempotent: false, recordsPerBatch: 20, inFlight: 1, requestTimeoutMs: 2_000 }),
  producer("p5", "gauges", { acks: 1, idempotent: false, recordsPerBatch: 10, inFlight: 2 }),
  producer("p6", "gauges", { acks: 0, idempotent: false, recordsPerBatch: 5, inFlight: 1 }),
  { kind: "reader", name: "r1", topic: "ledger", maxWaitMs: 500, isolation: "read-uncommitted" },
  { kind: "reader", name: "r2", topic: "events", maxWaitMs: 500, isolation: "read-committed" },
  { kind: "reader", name: "r3", topic: "gauges", maxWaitMs: 100, isolation: "read-uncommitted" },
  {
    kind: "group",
    name: "g1",
    group: "g1",
    topics: ["ledger"],
    members: 3,
    static: false,
    sessionMs: 10_000,
    commitEveryMs: 1_000,
    churn: 0.02,
  },
  {
    kind: "group",
    name: "g2",
    group: "g2",
    topics: ["events"],
    members: 2,
    static: true,
    sessionMs: 15_000,
    commitEveryMs: 500,
    churn: 0,
  },
  { kind: "onlooker", name: "o1", group: "g1", topics: ["ledger"], everyMs: 1_000 },
  { kind: "admin", name: "a1", everyMs: 2_000 },
  {
    kind: "reassigner",
    name: "m1",
    everyMs: 8_000,
    topics: TOPICS.map(({ name, replicas }) => ({ name, least: replicas, most: replicas + 1 })),
  },
];

/** All topics are durable, none has retention or compaction, and nothing expires within a run. */
const TERMS: Allowances = {
  mayLose: () => false,
  hasRetention: (_: Partition) => false,
  isCompacted: (_: Partition) => false,
  producerExpiresMs: () => Infinity,
  offsetsExpireMs: () => Infinity,
};

const TIERED = {
  "remote.storage.enable": "true",
  "segment.bytes": String(1 << 20),
  "segment.ms": "5000",
  "local.retention.ms": "1000",
  "retention.ms": "-1",
  "file.delete.delay.ms": "1000",
};
const REPLAY_MS = 20_000;

const COME_BACK_MS = 1_500;
/** These settings let readers keep up with the writers. */
const KEEP_UP = { maxBytes: 1_000_000, pauseMs: 50 };

interface Client {
  readonly name: string;
  readonly versions: Versions;
  readonly make: (body: ClientProcess) => Actor;
  starts: number;
  world: HostWorld | null;
  actor: Actor | null;
}

export class Clients {
  readonly oracle: Oracle;
  readonly #context: ClientContext;
  readonly #clients: Client[] = [];
  #closed = false;

  constructor(
    readonly site: Site,
    readonly seeded: SeededRandom,
    readonly violate: (rule: string, text: string) => void,
  ) {
    this.oracle = new Oracle({ allowances: TERMS, violate });
    this.#context = new ClientContext(site, this.oracle);
  }

  get counts(): Counts {
    return this.#context.counts;
  }

  start(isTiered = false): void {
    const topics = isTiered ? TOPICS.map((topic) => ({ ...topic, configs: TIERED })) : TOPICS;
    this.#add("setup", NEWEST, (body) => new TopicSetup(body, topics));
    for (const plan of CLIENTS) {
      const versions = drawVersions(this.seeded.fork(plan.name).fork("versions"));
      if (plan.kind === "producer") this.#add(plan.name, versions, (body) => new Producer(body, plan));
      else if (plan.kind === "reader")
        this.#add(plan.name, versions, (body) => new StandaloneConsumer(body, plan, KEEP_UP));
      else if (plan.kind === "admin") this.#add(plan.name, versions, (body) => new TopicAdmin(body, plan));
      else if (plan.kind === "group")
        for (let i = 1; i <= plan.members; i++)
          this.#add(`${plan.name}-${i}`, versions, (body) => new ClassicGroupMember(body, plan));
      else if (plan.kind === "reassigner") this.#add(plan.name, versions, (body) => new Reassigner(body, plan));
      else if (plan.kind === "onlooker") this.#add(plan.name, versions, (body) => new OffsetMonitor(body, plan));
      if (isTiered && plan.kind === "reader")
        this.#add(`${plan.name}-replay`, versions, (body) => this.#replay(body, plan));
    }
  }

  /** A reader that keeps starting over, because the others follow the log end and rarely need the bucket. */
  #replay(body: ClientProcess, plan: ClientPlan<"reader">): StandaloneConsumer {
    body.world.clock.after(body.draws.around(REPLAY_MS), () => {
      if (!this.#context.stopping) body.crash();
    });
    return new StandaloneConsumer(body, plan, { maxBytes: 200_000, pauseMs: 300 });
  }

  /** Stops starting new operations. */
  stop(): void {
    this.#context.stopping = true;
  }

  /** Operations without an outcome yet, and the final read. */
  get pending(): readonly string[] {
    return this.#clients.flatMap(({ name, actor }) => (actor?.pending == null ? [] : `${name}: ${actor.pending}`));
  }

  /** Call only when nothing is pending. The final read itself counts as pending until it completes. */
  finalRead(): void {
    const own = CLIENTS.filter(({ kind }) => kind === "admin").flatMap(({ name }) => adminTopics(name));
    const kept = own.slice(-1).filter((name) => this.oracle.observed.partitions.some(({ topic }) => topic === name));
    const task = {
      topics: [...TOPICS.map(({ name }) => name), ...kept],
      others: own.filter((name) => !kept.includes(name)),
      groups: CLIENTS.flatMap((plan) => (plan.kind === "group" ? [plan] : [])),
      positions: () => this.#positions(),
    };
    this.#add("final", NEWEST, (body) => new FinalReader(body, task));
  }

  close(): void {
    this.#closed = true;
    for (const { world } of this.#clients) world?.halt("the run is over");
  }

  #add(name: string, versions: Versions, make: Client["make"]): void {
    const client: Client = { name, versions, make, starts: 0, world: null, actor: null };
    this.#clients.push(client);
    this.#start(client);
  }

  #start(client: Client): void {
    if (this.#closed) return;
    const { name, versions } = client;
    const draws = this.seeded.fork(name).fork(++client.starts);
    const world = clientWorld((cause) => this.#died(client, cause));
    client.world = world;
    const actor = client.make({
      context: this.#context,
      world,
      name: `${name}.${client.starts}`,
      client: name,
      draws,
      versions,
      crash: () => void setImmediate(() => world.halt("killed")),
    });
    client.actor = actor;
    world.own(actor.run(), name);
  }

  #died(client: Client, cause: unknown): void {
    client.world = null;
    client.actor?.died?.();
    client.actor = null;
    if (cause !== undefined)
      this.violate(
        "client",
        `${client.name}: ${cause instanceof Error ? (cause.stack ?? cause.message) : String(cause)}`,
      );
    if (!this.#closed) setTimeout(() => this.#start(client), COME_BACK_MS);
  }

  #positions(): readonly FinalPosition[] {
    return this.#clients.flatMap(({ actor }) =>
      actor instanceof StandaloneConsumer
        ? [...actor.fetcher.positions.values()].map(({ partition, at }) => ({
            reader: actor.body.name,
            partition,
            position: at,
          }))
        : [],
    );
  }
}

/** A World with network access but no disk. */
export function clientWorld(onHalt: (cause: unknown) => void): HostWorld {
  return makeWorld({
    root: "/nonexistent",
    syncClass: "data",
    rpc: NO_RPC,
    log: openLog({ level: "silent", write: () => undefined }),
    onHalt: ({ cause }) => onHalt(cause),
  });
}
