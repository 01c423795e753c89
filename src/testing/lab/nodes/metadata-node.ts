/**
 * A benchmark node that takes part in coordination but stores no logs, so 50,000 partitions cost only their metadata.
 * It registers as a broker and then executes the benchmark's requests.
 *
 *     comparison ──requests──▶ metadata-process.ts ──▶ MetadataNode ──▶ Coordination (any) ──▶ quorum or ZooKeeper
 *                ◀──times, counts──┘                        └── apply-times.ts: when each change was applied
 *
 * Methods take and return plain data, because another process calls them. Times come from `machineMs`, a clock that all
 * processes on the machine share.
 */
import { type NodeId, nodeId as toNodeId } from "../../../platform/base/branded-id-types.js";
import type { AdminCommand, AdminReply } from "../../../controller/coordination/admin-command-types.js";
import type { Coordination } from "../../../controller/coordination/broker-facing-interface.js";
import { brokerReport, type ReportScope } from "../../../controller/coordination/quorum-status-report.js";
import type { PartitionImage } from "../../../controller/metadata/image-interfaces.js";
import type { World } from "../../../platform/world/world.js";
import { aliveReplicas, isrChange, ledBy, shrinkAndGrow } from "./isr-change-generator.js";
import { ApplyTimes } from "./apply-times.js";

/** The timeout of one request to the controller. */
const REQUEST_TIMEOUT_MS = 10_000;
/** The retry interval while there is no active controller. */
const RETRY_MS = 5;
const GIVE_UP_MS = 120_000;
/** The number of partitions whose ISRs one request expands. */
const FILL_TOGETHER = 500;
const FILL_IN_FLIGHT = 4;
/** A timer of `WATCH_MS` that takes longer than `FROZEN_MS` indicates that the process was frozen. */
const WATCH_MS = 10;
const FROZEN_MS = 500;

export interface Span {
  readonly beganMs: number;
  readonly endedMs: number;
}

export interface MetadataNodeParts {
  readonly nodeId: NodeId;
  readonly coordination: Coordination;
  /** The clock that all processes of this machine share. */
  readonly machineMs: () => number;
  readonly counters: () => Promise<{ readonly [name: string]: number }>;
}

export class MetadataNode {
  readonly #seen: ApplyTimes;
  #accepted: readonly string[] | null = null;
  /** The partitions of `watchLeaders` whose leader has not changed yet. */
  #watched: PartitionImage[] = [];

  /** @param parts the node's dependencies. `parts.coordination` must not have been started yet. */
  constructor(
    private readonly world: World,
    private readonly parts: MetadataNodeParts,
  ) {
    this.#seen = new ApplyTimes(world, parts.machineMs);
    parts.coordination.onImage((image, _, changes) => this.#seen.note(image, changes));
  }

  /**
   * Returns the node's status. `leased` means registered and unfenced with a valid lease, and `awaits` explains why
   * not.
   */
  async standing() {
    const { leased, awaits, controller, image } = this.parts.coordination;
    return {
      leased,
      awaits,
      controller,
      topics: image.topicCount,
      brokersUp: image.brokers().filter((one) => !one.fenced).length,
    };
  }

  /** Returns this node's view of the Raft quorum or ZooKeeper. */
  report(scope: ReportScope) {
    return brokerReport(this.parts.nodeId, this.parts.coordination, scope);
  }

  /** Creates `count` topics, with `together` topics per request. */
  async createTopics({
    prefix,
    count,
    partitions,
    replicas,
    together,
    inFlight,
  }: {
    readonly prefix: string;
    readonly count: number;
    readonly partitions: number;
    readonly replicas: number;
    readonly together: number;
    readonly inFlight: number;
  }): Promise<Span> {
    const beganMs = this.parts.machineMs();
    let next = 0;
    const worker = async (): Promise<void> => {
      while (next < count) {
        const first = next;
        next += together;
        const topics = Array.from({ length: Math.min(together, count - first) }, (_, i) =>
          newTopic(`${prefix}${String(first + i).padStart(6, "0")}`, partitions, replicas),
        );
        const done = await this.#untilDone({ kind: "create-topics", topics, validateOnly: false }, GIVE_UP_MS);
        if (!done) throw new Error(`topics were not created: ${this.parts.coordination.awaits ?? "no response"}`);
      }
    };
    await Promise.all(Array.from({ length: inFlight }, worker));
    return { beganMs, endedMs: this.parts.machineMs() };
  }

  /**
   * Creates a topic with one partition and one replica, retrying continuously until a controller accepts it.
   * @returns null on timeout
   */
  async probe({ name, withinMs }: { readonly name: string; readonly withinMs: number }): Promise<Span | null> {
    const beganMs = this.parts.machineMs();
    const topics = [newTopic(name, 1, 1)];
    const done = await this.#untilDone({ kind: "create-topics", topics, validateOnly: false }, withinMs);
    return done ? { beganMs, endedMs: this.parts.machineMs() } : null;
  }

  /** Returns when this node applied the topic's creation, or null on timeout. The name must begin with `PROBE`. */
  topicSeen({ name, withinMs }: { readonly name: string; readonly withinMs: number }): Promise<number | null> {
    return this.#seen.topic(name, withinMs);
  }

  /** Returns when this node's metadata first contained the given number of topics. */
  countSeen({ topics, withinMs }: { readonly topics: number; readonly withinMs: number }): Promise<number | null> {
    return this.#seen.count(topics, withinMs);
  }

  /**
   * Adds all live replicas back to the ISRs of the partitions that this node leads.
   * @returns the number of partitions whose ISR was incomplete
   */
  async fillIsrs(): Promise<number> {
    const { coordination, nodeId } = this.parts;
    const { image } = coordination;
    const missing = ledBy(image, nodeId, (one) => aliveReplicas(image, one).some((id) => !one.isr.includes(id)));
    let next = 0;
    const worker = async (): Promise<void> => {
      while (next < missing.length) {
        const some = missing.slice(next, (next += FILL_TOGETHER));
        await coordination.alterIsr(some.map((one) => isrChange(image, one, aliveReplicas(image, one))));
      }
    };
    await Promise.all(Array.from({ length: FILL_IN_FLIGHT }, worker));
    return missing.length;
  }

  /**
   * Shrinks and expands the ISRs of partitions that this node leads, batching `together` partitions per request like a
   * real leader.
   */
  async changeIsrs({
    forMs,
    together,
    inFlight,
  }: {
    readonly forMs: number;
    readonly together: number;
    readonly inFlight: number;
  }) {
    const { coordination, nodeId, machineMs } = this.parts;
    const { image } = coordination;
    const wanted = together * inFlight;
    const led = ledBy(image, nodeId, (one) => one.isr.length > 1 && one.isr.length === one.replicas.length, wanted);
    if (led.length < wanted)
      throw new Error(`this node leads ${led.length} fully replicated partitions, but ${wanted} are required`);
    const beganMs = machineMs();
    const goesOn = () => machineMs() - beganMs < forMs;
    const results = await Promise.all(
      Array.from({ length: inFlight }, (_, i) =>
        shrinkAndGrow(coordination, led.slice(i * together, (i + 1) * together), goesOn),
      ),
    );
    const sum = (of: "taken" | "refused") => results.reduce((all, one) => all + one[of], 0);
    return { beganMs, endedMs: machineMs(), taken: sum("taken"), refused: sum("refused") };
  }

  /**
   * Removes one follower from the ISR of the topic's first partition, or restores the full ISR if `isWhole` is set.
   * @returns null if another node leads the partition or the change was rejected
   */
  async alterProbe({ name, isWhole }: { readonly name: string; readonly isWhole: boolean }) {
    const { coordination, nodeId, machineMs } = this.parts;
    const { image } = coordination;
    const partition = image.topic(name)?.partition(0) ?? null;
    if (partition === null || partition.leader !== nodeId) return null;
    const alive = aliveReplicas(image, partition);
    const leaver = isWhole ? undefined : alive.find((id) => id !== nodeId);
    const beganMs = machineMs();
    const isr = alive.filter((id) => id !== leaver);
    const [outcome] = await coordination.alterIsr([isrChange(image, partition, isr)]);
    return outcome?.ok === true ? { beganMs, endedMs: machineMs(), partitionEpoch: outcome.partitionEpoch } : null;
  }

  /** Returns when the topic's first partition reached at least this partition epoch on this node. */
  partitionSeen({
    name,
    partitionEpoch,
    withinMs,
  }: {
    readonly name: string;
    readonly partitionEpoch: number;
    readonly withinMs: number;
  }): Promise<number | null> {
    return this.#seen.partition(name, partitionEpoch, withinMs);
  }

  /** Notes the replicated partitions that a broker leads, for `leadersMoved`. */
  async watchLeaders({ of }: { readonly of: number }): Promise<void> {
    this.#watched = [...ledBy(this.parts.coordination.image, toNodeId(of), isReplicated)];
  }

  /** Returns when this node knew a new leader for each watched partition, or null on timeout. */
  leadersMoved({ withinMs }: { readonly withinMs: number }): Promise<number | null> {
    const hasMoved = ({ topicId, index, leader }: PartitionImage) =>
      (this.parts.coordination.image.topicById(topicId)?.partition(index)?.leader ?? leader) !== leader;
    return this.#seen.when(() => {
      for (let last = this.#watched.at(-1); last !== undefined && hasMoved(last); last = this.#watched.at(-1))
        this.#watched.pop();
      return this.#watched.length === 0;
    }, withinMs);
  }

  /** Whether every replicated partition has a full ISR and its preferred leader. */
  async isBalanced(): Promise<boolean> {
    const { image } = this.parts.coordination;
    const isOff = ({ leader, replicas, isr }: PartitionImage) => leader !== replicas[0] || isr.length < replicas.length;
    return image.brokers().every(({ id }) => ledBy(image, id, isOff, 1).length === 0);
  }

  /** Resolves when the controller has moved leadership off this node. */
  async shutDown({ withinMs }: { readonly withinMs: number }): Promise<void> {
    await this.parts.coordination.shutdown.leave({ waitMs: 0, moveMs: withinMs });
  }

  /** Ends the session, as a broker does before it exits. */
  close(): Promise<void> {
    return this.parts.coordination.close();
  }

  async electPreferred(): Promise<void> {
    await this.parts.coordination.admin(
      { kind: "elect-leaders", type: "preferred", partitions: null },
      REQUEST_TIMEOUT_MS,
    );
  }

  /** Arranges to request these topics from the last known controller as soon as this process resumes from a freeze. */
  async commandWhenWoken({ names }: { readonly names: readonly string[] }): Promise<void> {
    this.#accepted = null;
    this.world.own(this.#command(names), "commands of a node that was frozen");
  }

  /**
   * Returns the topics of `commandWhenWoken` that were reported as created, or null until all requests have completed.
   */
  async acceptedWhenWoken(): Promise<readonly string[] | null> {
    return this.#accepted;
  }

  /** Returns the node's metrics by name, summed over their labels. */
  counters(): Promise<{ readonly [name: string]: number }> {
    return this.parts.counters();
  }

  async #command(names: readonly string[]): Promise<void> {
    const { machineMs } = this.parts;
    let beforeMs = machineMs();
    for (;;) {
      await this.world.clock.sleep(WATCH_MS);
      if (machineMs() - beforeMs > FROZEN_MS) break;
      beforeMs = machineMs();
    }
    const accepted = await Promise.all(names.map((name) => this.#isAccepted(name)));
    this.#accepted = names.filter((_, i) => accepted[i]);
  }

  /** Sends the request only once, because a retry would reach the new controller. */
  async #isAccepted(name: string): Promise<boolean> {
    const command: AdminCommand = { kind: "create-topics", topics: [newTopic(name, 1, 1)], validateOnly: false };
    const reply = await this.parts.coordination.admin(command, REQUEST_TIMEOUT_MS);
    return reply.error === null && reply.results.every((one) => one.error === "NONE");
  }

  /** Retries until every item of the command has succeeded. Returns false on timeout. */
  async #untilDone(command: AdminCommand, withinMs: number): Promise<boolean> {
    const { clock } = this.world;
    const untilMs = clock.nowMs() + withinMs;
    for (;;) {
      const leftMs = untilMs - clock.nowMs();
      if (leftMs <= 0) return false;
      if (isDone(await this.parts.coordination.admin(command, Math.min(leftMs, REQUEST_TIMEOUT_MS)))) return true;
      await clock.sleep(RETRY_MS);
    }
  }
}

/** TOPIC_ALREADY_EXISTS counts as success, because an attempt whose response was lost may have created the topic. */
const HAPPENED: ReadonlySet<string> = new Set(["NONE", "TOPIC_ALREADY_EXISTS"]);

function isDone({ error, results }: AdminReply): boolean {
  return error === null && results.every((one) => HAPPENED.has(one.error));
}

const isReplicated = ({ replicas }: PartitionImage): boolean => replicas.length > 1;

function newTopic(name: string, partitions: number, replicationFactor: number) {
  return { name, partitions, replicationFactor, assignments: [], configs: [] };
}
