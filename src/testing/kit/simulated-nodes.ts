/** A test cluster's nodes, their simulated disks, network and clocks, and methods that wait for cluster conditions. */
import type { BrokerRole } from "../../node/broker-role.js";
import type { ListenerConfig, NodeConfig } from "../../node/config.js";
import type { AdminCommand } from "../../controller/coordination/admin-command-types.js";
import { HostClock } from "../../platform/host/clock.js";
import { HostLifetime } from "../../platform/host/process/host-lifetime.js";
import { HostNetwork } from "../../platform/host/network/network.js";
import { SYSTEM_RANDOM } from "../../platform/host/random.js";
import { reservePort } from "../../platform/host/network/reserved-port.js";
import { ClusterImage } from "../../controller/metadata/image-implementation.js";
import type { Replica } from "../../broker/replication/replica.js";
import { SimBucket } from "../sim-host/bucket.js";
import { Fabric } from "../sim-host/network-fabric.js";
import { fieldsText, type LogSink } from "../sim-host/logger.js";
import { Machine, type MachineHalt } from "../sim-host/machine.js";
import { SeededRandom } from "../sim-host/seeded-random.js";
import { BrokersClock } from "./brokers-clock.js";
import { ClientPort } from "./client-port.js";
import { TestNode } from "./node.js";
import { machineName } from "./node-settings.js";
import { RealTimeRunner } from "./real-time-runner.js";
import { ObservedMetadata } from "./observed-metadata.js";
import type { TestClusterOptions } from "./types.js";
import { FaultProxy } from "./wire/fault-proxy.js";

/** The default wait timeout in simulated time, longer than any election or failover. */
export const WAIT_TIMEOUT_MS = 30_000;
/** The event loop iterations needed for a socket to close, and for its peer to read EOF and close too. */
const NOTICE_TURNS = 4;
/** The time that brokers need to detect that they have lost the controller. */
const LEASE_MS = 5_000;
const DISK_BYTES = 2 ** 30;
/** Scales simulated latencies down to almost zero, because tests gain nothing from waiting for them. */
const AT_ONCE = { slowness: 0.001 };

const nothing = () => undefined;

export class SimulatedNodes {
  readonly all: readonly TestNode[];
  readonly runner: RealTimeRunner;
  readonly clock: BrokersClock;
  readonly wire: FaultProxy;
  readonly seen: ObservedMetadata;
  /** The first unexpected node failure, caused by a bug or a full disk. */
  failure: Error | null = null;
  /** The log end offsets at the last restore, by replica key. */
  restoredEnds: ReadonlyMap<string, number> = new Map();
  readonly #real = new HostLifetime(({ reason, cause }) => this.#fail("the test cluster", reason, cause));
  readonly #fabric: Fabric;
  readonly #around: { bucket: SimBucket };
  readonly #cut = new Set<TestNode>();
  /** Aborts the pending `until` after a failure, which may have stopped the runner. */
  #abandon: (isDone: boolean) => void = nothing;

  constructor(configs: readonly NodeConfig[], options: TestClusterOptions) {
    const real = new HostClock(this.#real, { unref: true });
    const seeded = SeededRandom.from(Buffer.from(SYSTEM_RANDOM.bytes(16)).toString("hex"));
    this.runner = new RealTimeRunner(real);
    this.clock = new BrokersClock(this.runner, options.clock === "manual");
    this.seen = new ObservedMetadata(real);
    this.wire = new FaultProxy({ clock: real, brokers: configs.length, topicName: (id) => this.seen.topicName(id) });
    const { scheduler } = this.runner;
    this.#fabric = new Fabric(scheduler, seeded.fork("network"), nothing);
    const onHalt = ({ machine, reason, cause }: MachineHalt) => {
      // Drop the events of stopped threads, because a distant timer would keep the whole node in memory.
      scheduler.replan((event) => (event.thread?.ended === true ? null : event));
      this.#fail(`node ${machine.slice(1)}`, reason, cause);
    };
    const around = { scheduler, fabric: this.#fabric, onEffect: nothing, onHalt, bucket: this.#newBucket() };
    this.#around = around;
    const hardware = {
      disk: { names: "journal", capacityBytes: DISK_BYTES, syncMs: 1 },
      wall: this.clock.wallMs,
      knobs: { instantJobs: true },
    } as const;
    const ports = {
      runner: this.runner,
      wire: this.wire,
      network: new HostNetwork(this.#real, nothing, { unref: true }),
      reserve: (host: string) => reservePort(this.#real, host),
    };
    this.all = configs.map((config) => {
      const name = machineName(config.nodeId);
      const machine = new Machine(name, around, seeded.fork(name), hardware, this.#logTo(options.log, config));
      machine.disk.fault(AT_ONCE);
      const port = new ClientPort(ports, config.listeners[0] as ListenerConfig); // every broker has a listener
      return new TestNode(config, machine, port, this.clock, this.seen);
    });
    for (const from of this.all)
      for (const to of this.all) this.#fabric.link(from.machine.name, to.machine.name).fault(AT_ONCE);
  }

  /** @throws NetworkFault "address-in-use" */
  async openPorts(): Promise<void> {
    for (const { port } of this.all) await port.open();
  }

  /** Stops every node, and frees ports and memory. */
  async close(): Promise<void> {
    for (const { machine } of this.all) {
      machine.crash();
      machine.disk.wipe();
    }
    this.bucket.objects.clear();
    this.#real.halt("closed");
    this.wire.forget();
    await new HostClock(new HostLifetime(nothing)).yield(); // the ports are released after this event loop iteration
  }

  get bucket(): SimBucket {
    return this.#around.bucket;
  }

  /** Gives the nodes a new bucket at their next start, because the requests of a crashed node still take effect. */
  replaceBucket(objects: ReadonlyMap<string, Uint8Array>): void {
    this.#around.bucket = this.#newBucket();
    for (const [key, bytes] of objects) this.bucket.objects.set(key, bytes);
  }

  #newBucket(): SimBucket {
    const bucket = new SimBucket(this.runner.scheduler, SeededRandom.from("bucket"));
    bucket.latencyMs *= AT_ONCE.slowness;
    return bucket;
  }

  // ---- network partitions

  cut(node: TestNode, others: readonly TestNode[]): void {
    if (others.length > 0) this.#cut.add(node);
    node.machine.links(names(others), { state: "black-hole" });
  }

  reconnect(node: TestNode): void {
    node.machine.links(names(this.all), { state: "up" });
    for (const one of this.#cut)
      if (this.all.every((other) => this.#fabric.link(one.machine.name, other.machine.name).faults.state === "up"))
        this.#cut.delete(one);
  }

  // ---- cluster state

  get running(): readonly TestNode[] {
    return this.all.filter((node) => node.state === "running");
  }

  get hasMajority(): boolean {
    return 2 * this.running.length > this.all.length;
  }

  get isCut(): boolean {
    return this.#cut.size > 0;
  }

  /** The running brokers that have a session with the active controller. */
  get ready(): readonly BrokerRole[] {
    return this.running.flatMap(({ broker }) => (broker?.isReady() === true ? [broker] : []));
  }

  /** The newest metadata that any node has. */
  get image(): ClusterImage {
    return this.all.reduce(
      (newest, { metadata }) =>
        metadata === null || metadata.image.position < newest.position ? newest : metadata.image,
      ClusterImage.empty,
    );
  }

  get replicas(): readonly Replica[] {
    return this.all.flatMap(({ broker }) => [...(broker?.services.replicas.held ?? [])]);
  }

  /**
   * Drops restored sequence numbers, because connected producers may be ahead of the restored logs. This must be
   * repeated after a broker starts, because it reloads the sequences from disk.
   */
  forgetSequences(): void {
    for (const { key, log } of this.replicas) log.producers.forgetSequences(this.restoredEnds.get(key) ?? 0);
  }

  // ---- waiting

  /**
   * Fast-forwards simulated time until `isDone` returns true.
   * @returns false if `withinMs` elapses first
   * @throws if a node has failed
   */
  async until(isDone: () => boolean, withinMs = WAIT_TIMEOUT_MS): Promise<boolean> {
    this.check();
    const done = await new Promise<boolean>((resolve) => {
      this.#abandon = resolve;
      void this.runner.until(isDone, withinMs).then(resolve);
    });
    this.check();
    return done;
  }

  async run(ms: number): Promise<void> {
    await this.until(() => false, ms);
  }

  /** Like `until`, but throws on timeout. */
  async expect(what: string, isDone: () => boolean): Promise<void> {
    if (!(await this.until(isDone))) throw new Error(`${what}: ${this.trouble()}`);
  }

  /** Fast-forwards simulated time until a node settles the promise, and returns its value. */
  async await<T>(what: string, promise: Promise<T>): Promise<T> {
    let isSettled = false;
    const settled = () => void (isSettled = true);
    promise.then(settled, settled);
    await this.expect(what, () => isSettled);
    return promise;
  }

  /** Sends an admin command to the controller. @throws on the first error other than `harmless` */
  async admin(what: string, command: AdminCommand, harmless = "NONE"): Promise<void> {
    if (this.isCut || this.all.some(({ state }) => state === "frozen")) await this.run(LEASE_MS);
    await this.expect(what, () => this.ready.length > 0);
    const asked = this.ready.slice(0, 1).map(({ coordination }) => coordination.admin(command, WAIT_TIMEOUT_MS / 2));
    const replies = await this.await(what, Promise.all(asked));
    for (const { error, message } of replies.flatMap((reply) => [reply, ...reply.results])) {
      if (error === null || error === "NONE" || error === harmless) continue;
      const isUnavailable = error === "NOT_CONTROLLER" || error === "REQUEST_TIMED_OUT";
      throw new Error(`${what}: ${isUnavailable ? this.trouble() : (message ?? error)}`);
    }
  }

  /**
   * Yields until clients in this process have noticed their closed connections, so that they do not send requests on
   * them.
   */
  async letClientsNotice(): Promise<void> {
    for (let turn = 0; turn < NOTICE_TURNS; turn++) await this.runner.real.yield();
  }

  /** Describes the likely cause of a failed operation, such as brokers that are down or isolated. */
  trouble(): string {
    const found = this.all.flatMap((node) => {
      if (node.state !== "running") return [`broker ${node.id} is ${node.state}`];
      if (this.#cut.has(node)) return [`broker ${node.id} is isolated from other brokers`];
      return node.broker?.isReady() === true ? [] : [`broker ${node.id} is not ready (${node.broker?.awaits()})`];
    });
    return found.length === 0 ? `timed out after ${WAIT_TIMEOUT_MS / 1_000} s on the nodes' clock` : found.join(", ");
  }

  /** @throws if a node has failed */
  check(): void {
    if (this.failure !== null) throw this.failure;
  }

  #fail(who: string, reason: string, cause: unknown): void {
    if (cause === undefined) return;
    const isFull = /\bfull: /.test(String(cause));
    const limit = isFull ? `; the disk of a test broker holds ${DISK_BYTES / 2 ** 30} GiB` : "";
    this.failure ??= new Error(`${who} has stopped: ${reason}: ${String(cause)}${limit}`, { cause });
    this.#abandon(false);
  }

  #logTo(log: TestClusterOptions["log"], { nodeId }: NodeConfig): LogSink {
    if (log === undefined) return null;
    return (level, fields, msg) => {
      if (level === "debug") return;
      log(fieldsText({ level, time: new Date(this.clock.wallMs()).toISOString(), ...fields, node: nodeId, msg }));
    };
  }
}

const names = (nodes: readonly TestNode[]): readonly string[] => nodes.map(({ machine }) => machine.name);
