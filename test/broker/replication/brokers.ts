/**
 * Brokers that replicate in simulated time, each on its own machine. The test acts as the controller: it writes
 * metadata records, and decides ISR changes by compare-and-set like the real controller.
 */
import { jobs } from "../../../src/node/simulation-worker-jobs.js";
import { epoch as toEpoch, nodeId, uuid, type NodeId, type Uuid } from "../../../src/platform/base/branded-id-types.js";
import type {
  Coordination,
  IsrChange,
  IsrOutcome,
} from "../../../src/controller/coordination/broker-facing-interface.js";
import { PeerReports } from "../../../src/controller/coordination/peer-reports.js";
import type { LogDirectory } from "../../../src/broker/log/directory/log-directory.js";
import { BROKER_SETTINGS } from "../../../src/controller/metadata/broker-settings.js";
import { ChangeLog } from "../../../src/controller/metadata/change-log.js";
import { ClusterImage } from "../../../src/controller/metadata/image-implementation.js";
import type { ImageChanges, MetadataImage } from "../../../src/controller/metadata/image-interfaces.js";
import type { MetadataRecord, PartitionChange } from "../../../src/controller/metadata/records.js";
import { replay } from "../../../src/controller/metadata/replay.js";
import { sessionToken, SessionTokenVerifier } from "../../../src/controller/metadata/session-token.js";
import { handleFetch } from "../../../src/broker/server/api/01-fetch.js";
import { noQuotas } from "../../../src/broker/server/quotas/client-quotas.js";
import type { FetchResult } from "../../../src/broker/server/fetch/response.js";
import { provesReplica } from "../../../src/broker/server/peers/node-authentication.js";
import { decodeReport, type TailReport } from "../../../src/protocol/wire/internal/tail-replication-frames.js";
import { FetchSessions } from "../../../src/broker/server/fetch/sessions.js";
import type { ConnectionContext } from "../../../src/broker/server/request-context.js";
import type { FetchServices } from "../../../src/broker/server/api-handler-dependencies.js";
import { openLogDirectories } from "../../../src/broker/replication/log-directories.js";
import { ReplicaManager } from "../../../src/broker/replication/replica-manager.js";
import { decodeRequestHeader, encodeResponseFrame, FrameSplitter } from "../../../src/protocol/wire/frame.js";
import { FetchRequest, FetchResponse } from "../../../src/protocol/wire/messages/01-fetch.js";
import { ApiVersionsRequest, ApiVersionsResponse } from "../../../src/protocol/wire/messages/18-api-versions.js";
import { buildBatch } from "../../../src/protocol/records/build-batch.js";
import { initCodecs } from "../../../src/protocol/records/compression-codecs.js";
import { readRecords } from "../../../src/protocol/records/record-reader.js";
import { splitBatches } from "../../../src/protocol/records/batch.js";
import type { ProduceOutcome } from "../../../src/broker/replication/request-types.js";
import type { TransactionVerifier } from "../../../src/broker/replication/transaction-verifier.js";
import { ProducedSchemaCheck } from "../../../src/broker/schemas/produced-schema-check.js";
import type { SchemaRegistry } from "../../../src/broker/schemas/registry-interfaces.js";
import type { Connection } from "../../../src/platform/world/network.js";
import { LiveSimulation } from "../../testing/sim-host/live-simulation.js";
import type { Machine } from "../../../src/testing/sim-host/machine.js";
import type { World } from "../../../src/platform/world/world.js";
import type { Disk } from "../../../src/platform/world/disk.js";
import { requestContext } from "../server/request-context.js";

type ImageListener = (image: MetadataImage, previous: MetadataImage | null, changes: ImageChanges) => void;

class HandCoordination implements Coordination {
  image = ClusterImage.empty;
  brokerEpoch: bigint | null = null;
  leased = true;
  readonly undisputed = true;
  readonly controller = null;
  readonly awaits = null;
  readonly quorum = null;
  readonly listeners: ImageListener[] = [];
  readonly lost: { readonly topicId: Uuid; readonly partition: number }[] = [];
  /** If false, this broker receives no metadata updates. */
  hears = true;

  constructor(
    readonly cluster: HandCluster,
    readonly id: NodeId,
  ) {}

  start(): void {}
  onImage(listener: ImageListener): void {
    this.listeners.push(listener);
  }
  onSession(): void {}
  alterIsr(changes: readonly IsrChange[]): Promise<readonly IsrOutcome[]> {
    return this.cluster.alterIsr(this.id, changes);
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
  reportLost(partitions: readonly { readonly topicId: Uuid; readonly partition: number }[]): void {
    this.lost.push(...partitions);
  }
  readonly keepsConditions = true;
  readonly isReportingLoss = false;
  readonly peers = new PeerReports();
  reportConditions(): Promise<void> {
    return Promise.resolve();
  }
  reportLeaderless(): void {}
  readonly confirmedEpoch = null;
  describeElections(): Promise<null> {
    return Promise.resolve(null);
  }
  close(): Promise<void> {
    return Promise.resolve();
  }
  confirmLease(): Promise<boolean> {
    return Promise.resolve(this.hears);
  }
  allocateProducerIds(): never {
    throw new Error("not in this test");
  }
  admin(): never {
    throw new Error("not in this test");
  }
  get shutdown(): never {
    throw new Error("not in this test");
  }
}

/** Handles already decoded Fetch requests for a broker. */
class Fetches {
  constructor(readonly services: FetchServices) {}

  async fetch(
    request: FetchRequest,
    asked: {
      readonly version: number;
      readonly clientId: string | null;
      readonly connection: Omit<ConnectionContext, "principal" | "remoteHost">;
    },
  ): Promise<FetchResult> {
    const { version, clientId, connection } = asked;
    return await handleFetch(this.services, request, requestContext({ version, clientId }, connection));
  }
}

export interface HandBroker {
  readonly id: NodeId;
  readonly machine: Machine;
  readonly world: World;
  readonly directory: LogDirectory;
  readonly coordination: HandCoordination;
  readonly manager: ReplicaManager;
  readonly fetches: Fetches;
  readonly connections: Set<Connection>;
}

const DEFAULTS = new Map(BROKER_SETTINGS.map((one) => [one.name, one.default]));

const PORT = 9092;

export class HandCluster {
  readonly sim = new LiveSimulation();
  image = ClusterImage.empty;
  readonly brokers = new Map<number, HandBroker>();
  /** Settings of all brokers, keyed by Kafka's config names. */
  readonly settings = new Map<string, number>();
  /**
   * If false, leaders act like an older build, where a follower's fetch waits until its timeout even if another request
   * is queued behind it.
   */
  hurries = true;
  /** The rack that each broker registers with. */
  readonly racks = new Map<number, string>();
  featureLevel = 1;
  /** Stands in for transaction verification by the coordinators. */
  verify: TransactionVerifier["verify"] = () => Promise.resolve("NONE");
  registry: SchemaRegistry = { call: () => Promise.reject(new Error("this test has no schema registry")) };
  /** Intercepts a follower's report to this leader, and may change it. Returning null drops the report. */
  onReport: (leader: number, report: TailReport) => TailReport | null = (_, report) => report;
  #position = 0n;
  #names = 0;
  /** Lets a test delay a file's sync, or drop controller responses. */
  onSync: (broker: number, path: string) => Promise<void> | null = () => null;
  onAlterIsr: (outcomes: readonly IsrOutcome[]) => Promise<readonly IsrOutcome[]> = (outcomes) =>
    Promise.resolve(outcomes);

  static async make(ids: readonly number[]): Promise<HandCluster> {
    await initCodecs();
    const cluster = new HandCluster();
    for (const id of ids) await cluster.start(id);
    return cluster;
  }

  end(): Promise<void> {
    return this.sim.close();
  }

  broker(id: number): HandBroker {
    const broker = this.brokers.get(id);
    if (broker === undefined) throw new Error(`no broker ${id}`);
    return broker;
  }

  /**
   * Starts a broker process on its existing disk: opens the port and the logs, then registers and unfences the broker.
   */
  async start(number: number, options: { readonly fenced?: boolean } = {}): Promise<HandBroker> {
    const id = nodeId(number);
    const machine = this.sim.machine(`n${number}`);
    const world: World = machine.start().world({ role: "broker", jobs });
    holdSyncs(world.disk, (path) => this.onSync(number, path));
    const incarnation = world.random.uuid();
    const directories = await openLogDirectories(world, { paths: ["data"], nodeId: id, clusterId: "cluster" });
    const directory = directories.online[0] as LogDirectory;
    const coordination = new HandCoordination(this, id);
    const settings = {
      number: (name: string) => this.settings.get(name) ?? Number(DEFAULTS.get(name)),
      flag: (name: string) => (this.settings.get(name) ?? (DEFAULTS.get(name) === "true" ? 1 : 0)) !== 0,
    };
    const manager = new ReplicaManager(world, {
      nodeId: id,
      incarnation,
      coordination,
      directories,
      settings,
      defaults: { brokerId: null, given: () => null },
      listener: "PLAINTEXT",
      repairClient: {
        ask: async (to, query) => {
          const timeout = world.clock.sleep(1_000).then(() => null);
          return await Promise.race([this.brokers.get(to)?.manager.repairs.serve(query) ?? null, timeout]);
        },
      },
      verifier: { verify: (...asked) => this.verify(...asked) },
      schemas: new ProducedSchemaCheck(
        world,
        () => this.registry,
        () => false,
      ),
    });
    const fetches = new Fetches({
      world,
      replicas: manager,
      coordination,
      settings,
      quotas: noQuotas(world.clock),
      fetchSessions: new FetchSessions(
        () => settings.number("max.incremental.fetch.session.cache.slots"),
        () => world.random.fraction(),
      ),
    });
    const connections = new Set<Connection>();
    const address = { host: machine.name, port: PORT };
    await world.network.listen(address, (connection) => this.#serve(broker, connection));
    const broker: HandBroker = { id, machine, world, directory, coordination, manager, fetches, connections };
    await manager.start();
    this.brokers.set(number, broker);
    const known = this.image.broker(id);
    if (known !== null && !known.fenced) this.fence(number);
    const epoch = this.#position + 1n;
    this.write([
      {
        kind: "broker-registered",
        id,
        incarnation,
        directories: [directory.directoryId],
        rack: this.racks.get(number) ?? null,
        listeners: [{ name: "PLAINTEXT", ...address, protocol: "PLAINTEXT" }],
        nodePort: address,
        features: { min: 1, max: this.featureLevel },
        secret: world.random.uuid(),
      },
    ]);
    coordination.brokerEpoch = epoch;
    if (options.fenced !== true) this.unfence(number);
    return broker;
  }

  unfence(number: number): void {
    const { id, coordination } = this.broker(number);
    this.write([{ kind: "broker-changed", id, epoch: coordination.brokerEpoch ?? 0n, fenced: false, stopping: false }]);
  }

  /**
   * Re-registers a broker as after it was fenced during a freeze: the same incarnation, with a new epoch and secret.
   */
  registerAgain(number: number): void {
    const { id, coordination, world } = this.broker(number);
    const known = this.image.broker(id);
    if (known === null) throw new Error("not registered");
    const epoch = this.#position + 1n;
    coordination.brokerEpoch = epoch; // the controller's response arrives before the metadata update
    this.write([
      {
        kind: "broker-registered",
        id,
        incarnation: known.incarnation,
        directories: known.directories,
        rack: known.rack,
        listeners: known.listeners,
        nodePort: known.nodePort,
        features: { min: 1, max: this.featureLevel },
        secret: world.random.uuid(),
      },
    ]);
    this.write([{ kind: "broker-changed", id, epoch, fenced: false, stopping: false }]);
  }

  /** kill -9. The page cache survives. */
  kill(number: number): void {
    const broker = this.broker(number);
    this.brokers.delete(number);
    broker.machine.crash();
  }

  /** Removes the broker from every ISR, unless it is the last member, and moves its leaderships. */
  fence(number: number): void {
    const id = nodeId(number);
    const registered = this.image.broker(id);
    if (registered === null || registered.fenced) return;
    const records: MetadataRecord[] = [
      { kind: "broker-changed", id, epoch: registered.epoch, fenced: true, stopping: false },
    ];
    for (const topic of this.image.topics()) {
      const rows: PartitionChange[] = [];
      for (let index = 0; index < topic.partitionCount; index++) {
        const p = topic.partition(index);
        if (p === null || !p.isr.includes(id)) continue;
        const isr = p.isr.length === 1 ? p.isr : p.isr.filter((one) => one !== id);
        const next = isr.find((one) => one !== id && this.image.broker(one)?.fenced === false) ?? null;
        rows.push(
          change(p, p.leader === id ? { isr, leader: next, leaderEpoch: toEpoch(p.leaderEpoch + 1) } : { isr }),
        );
      }
      if (rows.length > 0) records.push({ kind: "partitions-changed", topicId: topic.id, rows });
    }
    this.write(records);
  }

  topic(
    name: string,
    options: {
      readonly replicas: readonly number[];
      readonly partitions?: number;
      readonly settings?: { readonly [name: string]: string };
    },
  ): Uuid {
    const topicId = uuid(`topic${String(this.#names++).padStart(16, "0")}w`);
    const replicas = options.replicas.map(nodeId);
    const row = {
      replicas,
      directories: replicas.map((id) => this.broker(id).directory.directoryId),
      isr: replicas,
      elr: [],
      lastKnownElr: [],
      leader: replicas[0] ?? null,
      leaderEpoch: toEpoch(0),
      partitionEpoch: 0,
      recovering: false,
    };
    this.write([
      { kind: "topic-made", topicId, name },
      { kind: "partitions-made", topicId, first: 0, rows: Array.from({ length: options.partitions ?? 1 }, () => row) },
      ...(options.settings === undefined
        ? []
        : [
            {
              kind: "config-changed",
              type: "topic",
              name,
              changes: Object.entries(options.settings).map(([key, value]) => ({ name: key, value })),
            } as const,
          ]),
    ]);
    return topicId;
  }

  elect(topicId: Uuid, leader: number | null): void {
    const p = this.partition(topicId);
    this.write([
      {
        kind: "partitions-changed",
        topicId,
        rows: [change(p, { leader: leader === null ? null : nodeId(leader), leaderEpoch: toEpoch(p.leaderEpoch + 1) })],
      },
    ]);
  }

  partition(topicId: Uuid): NonNullable<ReturnType<NonNullable<ReturnType<ClusterImage["topicById"]>>["partition"]>> {
    const partition = this.image.topicById(topicId)?.partition(0) ?? null;
    if (partition === null) throw new Error("no such topic");
    return partition;
  }

  write(records: readonly MetadataRecord[]): void {
    const changes = new ChangeLog();
    this.image = replay(this.image, records, ++this.#position, changes);
    for (const { coordination } of this.brokers.values()) if (coordination.hears) this.tell(coordination, changes);
  }

  /** Brings one broker's image up to date. */
  tell(coordination: HandCoordination, changes: ImageChanges = new ChangeLog()): void {
    const previous = coordination.image;
    coordination.image = this.image;
    for (const listener of coordination.listeners)
      listener(this.image, previous.position === 0n ? null : previous, changes);
  }

  alterIsr(from: NodeId, changes: readonly IsrChange[]): Promise<readonly IsrOutcome[]> {
    const outcomes = changes.map((ask): IsrOutcome => {
      const p = this.image.topicById(ask.topicId)?.partition(ask.partition) ?? null;
      if (p === null) return { ok: false, error: "UNKNOWN_TOPIC_ID" };
      if (ask.leaderEpoch < p.leaderEpoch) return { ok: false, error: "FENCED_LEADER_EPOCH" };
      if (p.leader !== from) return { ok: false, error: "INVALID_REQUEST" };
      if (ask.partitionEpoch !== p.partitionEpoch) return { ok: false, error: "INVALID_UPDATE_VERSION" };
      const able = ask.isr.every(
        (one) =>
          p.isr.includes(one.id) ||
          (this.image.broker(one.id)?.fenced === false && this.image.broker(one.id)?.epoch === one.brokerEpoch),
      );
      if (!able) return { ok: false, error: "INELIGIBLE_REPLICA" };
      const isr = ask.isr.map((one) => one.id);
      this.write([{ kind: "partitions-changed", topicId: ask.topicId, rows: [change(p, { isr })] }]);
      return { ok: true, leader: p.leader, leaderEpoch: p.leaderEpoch, partitionEpoch: p.partitionEpoch + 1, isr };
    });
    return this.onAlterIsr(outcomes);
  }

  async produce(
    on: number,
    topicId: Uuid,
    values: readonly string[],
    options: {
      readonly acks?: 0 | 1 | -1;
      readonly timeoutMs?: number;
      readonly codec?: "gzip";
      readonly partition?: number;
    } = {},
  ): Promise<ProduceOutcome> {
    const records = buildBatch(
      values.map((value) => ({ key: null, value: Buffer.from(value), timestamp: this.wallMs(on) })),
      { ...(options.codec === undefined ? {} : { codec: options.codec }) },
    );
    const ref = { topicId, partition: options.partition ?? 0 };
    const { done } = this.broker(on).manager.produce([{ ref, records }], {
      acks: options.acks ?? -1,
      timeoutMs: options.timeoutMs ?? 10_000,
      zstd: true,
      transactionalId: null,
      internalTopics: false,
    });
    const [outcome] = await done;
    if (outcome === undefined) throw new Error("no outcome");
    return outcome;
  }

  /** Consumes from the leader, by default from the start of the log. */
  async consume(
    on: number,
    topicId: Uuid,
    options: { readonly from?: bigint; readonly lastFetchedEpoch?: number; readonly maxWaitMs?: number } = {},
  ): Promise<string[]> {
    const { manager } = this.broker(on);
    const answer = await manager.fetch(
      [
        {
          ref: { topicId, partition: 0 },
          fetchOffset: options.from ?? 0n,
          currentEpoch: -1,
          lastFetchedEpoch: options.lastFetchedEpoch ?? -1,
          logStart: -1n,
          maxBytes: 1 << 20,
          knownHighWatermark: null,
        },
      ],
      {
        maxWaitMs: options.maxWaitMs ?? 0,
        minBytes: 1,
        maxBytes: 1 << 20,
        isolation: "read-uncommitted",
        replica: null,
        onCancel: () => undefined,
      },
    );
    const [found] = answer.partitions;
    if (found?.error !== "NONE") throw new Error(found?.error ?? "nothing");
    const bytes = Buffer.concat(found.records?.parts ?? []);
    const values = splitBatches(bytes).spans.flatMap((span) =>
      readRecords(bytes.subarray(span.position, span.position + span.bytes)).map((record) =>
        Buffer.from(record.value ?? []).toString(),
      ),
    );
    answer.release();
    return values;
  }

  /** The state of a replica's whole log, including uncommitted records. */
  state(
    on: number,
    topic = "t",
  ): {
    readonly role: string;
    readonly epoch: number;
    readonly highWatermark: number;
    readonly durableEnd: number;
    readonly end: number;
    readonly start: number;
  } {
    const found = this.broker(on)
      .manager.inspect()
      .partitions.find((one) => one.topic === topic);
    if (found === undefined) throw new Error(`broker ${on} has no ${topic}`);
    return found;
  }

  /** The broker's own wall clock time. */
  wallMs(on: number): number {
    return this.broker(on).world.clock.wallMs();
  }

  /** Waits until the condition holds. Fails if a node halts with an error, or after a minute. */
  async until(holds: () => boolean, what: string): Promise<void> {
    const fault = () => this.sim.halts.find((one) => one.cause !== undefined);
    await this.sim.until(
      what,
      () => {
        if (fault() !== undefined) return true;
        try {
          return holds();
        } catch {
          return false; // the state that the condition reads may not exist yet
        }
      },
      60_000,
    );
    const halt = fault();
    if (halt !== undefined) throw new Error(`a node halted: ${halt.reason}`, { cause: halt.cause });
  }

  /** A minimal broker listener for two APIs and tail replication. It handles one request at a time. */
  #serve(broker: HandBroker, connection: Connection): void {
    broker.connections.add(connection);
    const splitter = new FrameSplitter(1 << 26);
    const closers = new Set<() => void>();
    const hurried = new Set<() => void>();
    const waiting: Uint8Array[] = [];
    let busy = false;
    const about = {
      listener: "PLAINTEXT",
      number: 1,
      protocol: "PLAINTEXT" as const,
      tls: null,
      gate: null,
      sinceMs: 0,
      softwareName: "",
      softwareVersion: "",
      onClose: (callback: () => void) => (closers.add(callback), () => closers.delete(callback)),
      ...(this.hurries
        ? { onNext: (callback: () => void) => (hurried.add(callback), () => hurried.delete(callback)) }
        : {}),
    };
    const tail = broker.manager.feedTail({
      isCongested: () => false,
      onDelivered: () => undefined,
      send: (parts, release) => void connection.write(parts, release),
      proves: (id, brokerEpoch) => provesReplica(broker.coordination, about, id, brokerEpoch),
    });
    closers.add(() => tail.close());
    connection.onFinish(() => connection.destroy());
    connection.onDrain(() => undefined);
    connection.onEnd(() => {
      broker.connections.delete(connection);
      for (const callback of closers) callback();
    });
    const answer = async (frame: Uint8Array) => {
      const { apiKey, apiVersion, correlationId, clientId, bytes } = decodeRequestHeader(frame);
      const body = frame.subarray(bytes);
      if (apiKey === ApiVersionsRequest.key) {
        const asked = ApiVersionsRequest.decode(body, apiVersion);
        about.softwareName = asked.clientSoftwareName;
        about.softwareVersion = asked.clientSoftwareVersion;
        const parts = ApiVersionsResponse.encode({}, apiVersion);
        return void connection.write(encodeResponseFrame(apiKey, apiVersion, correlationId, parts));
      }
      const request = FetchRequest.decode(body, apiVersion);
      const answered = await broker.fetches.fetch(request, { version: apiVersion, clientId, connection: about });
      const parts = FetchResponse.encode(answered.body, apiVersion);
      connection.write(encodeResponseFrame(apiKey, apiVersion, correlationId, parts), answered.release);
    };
    const run = async () => {
      busy = true;
      for (let frame = waiting.shift(); frame !== undefined; frame = waiting.shift()) await answer(frame);
      busy = false;
    };
    connection.onData((chunk) => {
      for (const frame of splitter.push(chunk)) {
        const report = decodeReport(frame);
        const taken = report === null ? null : this.onReport(broker.id, report);
        if (report === null) waiting.push(frame);
        if (taken !== null) tail.onReport(taken);
      }
      if (waiting.length === 0) return;
      if (!busy) broker.world.own(run(), "answering requests");
      else for (const callback of hurried) callback();
    });
  }
}

/** Wraps a disk so that each file sync waits for the promise that `hold` returns. */
function holdSyncs(disk: Disk, hold: (path: string) => Promise<void> | null): void {
  const open = disk.open.bind(disk);
  disk.open = (path, options) => {
    const file = open(path, options);
    const sync = file.sync.bind(file);
    file.sync = () => hold(path)?.then(sync) ?? sync();
    return file;
  };
}

type Partition = ReturnType<HandCluster["partition"]>;

function change(p: Partition, to: Partial<Pick<PartitionChange, "isr" | "leader" | "leaderEpoch">>): PartitionChange {
  return {
    index: p.index,
    isr: p.isr,
    elr: p.elr,
    lastKnownElr: p.lastKnownElr,
    leader: p.leader,
    leaderEpoch: p.leaderEpoch,
    partitionEpoch: p.partitionEpoch + 1,
    recovering: p.recovering,
    directories: null,
    unclean: false,
    ...to,
  };
}
