/**
 * A minimal coordinator: one object in its brokers' process, without a log, a quorum or a network. It applies the
 * decisions of coordination/decide to the newest metadata, and they take effect immediately. It shows what any other
 * coordinator must provide, so it uses nothing from controller/ or raft/.
 */
import type { NodeId } from "../../../src/platform/base/branded-id-types.js";
import type { AdminCommand, AdminReply } from "../../../src/controller/coordination/admin-command-types.js";
import {
  STAYS,
  type ControlledShutdown,
  type StopStanding,
} from "../../../src/controller/coordination/shutdown/shutdown-request.js";
import type {
  BrokerRegistration,
  Coordination,
  IsrChange,
  IsrOutcome,
  LeaderlessEnd,
  SessionState,
  TopicIdPartition,
} from "../../../src/controller/coordination/broker-facing-interface.js";
import { PeerReports } from "../../../src/controller/coordination/peer-reports.js";
import { decideAdmin } from "../../../src/controller/coordination/decide/dispatch-admin-command.js";
import {
  decideRegister,
  fenceBlock,
  REGISTER_START,
  stopBlock,
  unfenceBlock,
  type RegisterAt,
  type RegisterReply,
} from "../../../src/controller/coordination/decide/broker-lifecycle-records.js";
import {
  decideContext,
  type DecideContext,
  type Decision,
} from "../../../src/controller/coordination/decide/context.js";
import { compareLogs, type ReportedEnd } from "../../../src/controller/coordination/decide/compare-logs.js";
import { bootstrapRecords } from "../../../src/controller/coordination/decide/bootstrap-records.js";
import type { ConditionReport } from "../../../src/controller/coordination/broker-facing-interface.js";
import { decideConditions } from "../../../src/controller/coordination/decide/replica-disk-conditions.js";
import { decideIsr } from "../../../src/controller/coordination/decide/isr.js";
import { START, topicRules, type Cursor } from "../../../src/controller/coordination/decide/partition-change.js";
import { decideProducerIds } from "../../../src/controller/coordination/decide/producer-ids.js";
import { ChangeLog } from "../../../src/controller/metadata/change-log.js";
import { ClusterImage } from "../../../src/controller/metadata/image-implementation.js";
import type { ImageChanges } from "../../../src/controller/metadata/image-interfaces.js";
import { FEATURE_LEVEL, type MetadataRecord } from "../../../src/controller/metadata/records.js";
import { replay } from "../../../src/controller/metadata/replay.js";
import { sessionToken, SessionTokenVerifier } from "../../../src/controller/metadata/session-token.js";
import type { World } from "../../../src/platform/world/world.js";

type Step = typeof fenceBlock;

/** The number of partitions per block. */
const BLOCK_PARTITIONS = 1_000;

export class MemoryController {
  image = ClusterImage.empty;
  readonly ends = new Map<string, Map<NodeId, ReportedEnd>>();
  readonly context: DecideContext;
  readonly #brokers = new Map<NodeId, MemoryCoordination>();

  constructor(world: World, settings: Parameters<typeof decideContext>[0]) {
    this.context = decideContext(settings, world);
    this.#commit(bootstrapRecords("in-memory", this.context));
  }

  /** Creates the Coordination for the broker in `world`. It is inactive until it is started. */
  coordination(world: World, id: NodeId): Coordination {
    const coordination = new MemoryCoordination(this, world, id);
    this.#brokers.set(id, coordination);
    return coordination;
  }

  decide<Reply>({ records, reply }: Decision<Reply>): Reply {
    this.#commit(records);
    return reply;
  }

  /** Applies `step` to all partitions, block by block. */
  walk(id: NodeId, step: Step): void {
    for (let from: Cursor | null = START; from !== null;) {
      const block: ReturnType<Step> = step(this.image, id, { from, limit: BLOCK_PARTITIONS }, this.context);
      this.#commit(block.records);
      from = block.next;
    }
  }

  #commit(records: readonly MetadataRecord[]): void {
    if (records.length === 0) return;
    const changes = new ChangeLog();
    this.image = replay(this.image, records, this.image.position + 1n, changes);
    for (const broker of this.#brokers.values()) broker.follow(this.image, changes);
  }
}

class MemoryCoordination implements Coordination {
  image = ClusterImage.empty;
  brokerEpoch: bigint | null = null;
  /** This coordinator has no voters. */
  readonly quorum = null;
  readonly #onImage: Parameters<Coordination["onImage"]>[0][] = [];
  readonly #onSession: ((state: SessionState) => void)[] = [];
  #state: SessionState = "registering";
  #registration: BrokerRegistration | null = null;
  #lost: readonly TopicIdPartition[] = [];

  constructor(
    readonly cluster: MemoryController,
    readonly world: World,
    readonly id: NodeId,
  ) {}

  start(broker: BrokerRegistration): void {
    this.#registration = broker;
    this.#register(broker);
  }

  #register(broker: BrokerRegistration): void {
    const { cluster } = this;
    const ask = { ...broker, crash: null, features: { min: 1, max: FEATURE_LEVEL }, lost: this.#lost };
    for (let at: RegisterAt | null = REGISTER_START; at !== null;) {
      const reply: RegisterReply = cluster.decide(
        decideRegister(cluster.image, ask, this.world.random.uuid(), at, BLOCK_PARTITIONS, cluster.context),
      );
      if (!reply.ok) throw new Error(reply.message);
      at = reply.again;
    }
    this.#lost = [];
    this.brokerEpoch = cluster.image.broker(this.id)?.epoch ?? null;
    this.#enter("fenced");
  }

  /** Brokers receive metadata asynchronously and in order, as with any other coordinator. */
  follow(image: ClusterImage, changes: ImageChanges): void {
    this.world.clock.soon(() => {
      const previous = this.image === ClusterImage.empty ? null : this.image;
      this.image = image;
      for (const listener of this.#onImage) listener(image, previous, changes);
      if (this.#state !== "fenced" || image.broker(this.id)?.epoch !== this.brokerEpoch) return;
      this.cluster.walk(this.id, unfenceBlock); // the broker has seen its own registration
      this.#enter("active");
    });
  }

  #enter(state: SessionState): void {
    this.#state = state;
    for (const listener of this.#onSession) listener(state);
  }

  get leased(): boolean {
    return this.#state === "active";
  }

  get undisputed(): boolean {
    return this.leased;
  }

  get controller(): NodeId {
    return this.id;
  }

  get awaits(): string | null {
    return this.leased ? null : `this broker is ${this.#state}`;
  }

  onImage(listener: Parameters<Coordination["onImage"]>[0]): void {
    this.#onImage.push(listener);
  }

  onSession(listener: (state: SessionState) => void): void {
    this.#onSession.push(listener);
  }

  alterIsr(changes: readonly IsrChange[]): Promise<readonly IsrOutcome[]> {
    const { cluster } = this;
    return Promise.resolve(cluster.decide(decideIsr(cluster.image, this.id, changes, cluster.context)));
  }

  readonly keepsConditions = true;
  readonly isReportingLoss = false;
  readonly peers = new PeerReports();

  reportConditions(reports: readonly ConditionReport[]): Promise<void> {
    const { cluster } = this;
    cluster.decide({ records: decideConditions(cluster.image, this.id, reports, cluster.context), reply: null });
    return Promise.resolve();
  }

  allocateProducerIds(): ReturnType<Coordination["allocateProducerIds"]> {
    const { cluster } = this;
    return Promise.resolve({ ok: true, ...cluster.decide(decideProducerIds(cluster.image, this.id)) });
  }

  admin(command: AdminCommand): Promise<AdminReply> {
    const { cluster } = this;
    return Promise.resolve(cluster.decide(decideAdmin(cluster.image, command, cluster.context)));
  }

  confirmLease(): Promise<boolean> {
    return Promise.resolve(this.leased);
  }

  sessionToken(to: NodeId): string | null {
    return sessionToken(this.image, this.id, to);
  }

  signature(): null {
    return null;
  }

  checkSessionToken(from: NodeId, brokerEpoch: bigint, token: string): boolean {
    return new SessionTokenVerifier().check(this.image, { from, brokerEpoch, to: this.id }, token);
  }

  reportLost(partitions: readonly TopicIdPartition[]): void {
    this.#lost = [...this.#lost, ...partitions];
    if (this.#registration !== null) this.#register(this.#registration);
  }

  reportLeaderless({ topicId, partition, ...log }: LeaderlessEnd): void {
    const { cluster, id, brokerEpoch } = this;
    const reports = cluster.ends.getOrInsert(`${topicId}/${partition}`, new Map());
    reports.set(id, { ...log, brokerEpoch: brokerEpoch ?? -1n });
    const { image, context } = cluster;
    const topic = image.topicById(topicId);
    const p = topic?.partition(partition);
    if (topic === null || p?.leader !== null) return;
    const comparison = compareLogs(image, p, reports, topicRules(image, topic.name, context));
    if (comparison.is === "elected")
      cluster.decide({ records: [{ kind: "partitions-changed", topicId, rows: [comparison.row] }], reply: null });
  }

  get confirmedEpoch(): bigint | null {
    return this.brokerEpoch;
  }

  describeElections(): Promise<null> {
    return Promise.resolve(null);
  }

  readonly shutdown: ControlledShutdown = {
    standing: STAYS,
    leave: (): Promise<StopStanding> => {
      this.cluster.walk(this.id, stopBlock);
      this.#enter("stopping");
      return Promise.resolve({ ...STAYS, phase: "safe" });
    },
    stay: () => undefined,
    ask: () => Promise.resolve(null),
  };

  close(): Promise<void> {
    this.cluster.walk(this.id, fenceBlock);
    return Promise.resolve();
  }
}
