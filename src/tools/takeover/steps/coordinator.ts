/**
 * The coordinator of a takeover. It collects the nodes' scan results, computes and distributes the plan, and bootstraps
 * the cluster once every node has built its directories. The coordinator's own node participates like any other, over
 * an in-process connection.
 *
 * Only the plan is persisted. All other state is tied to a node's connection, so a node that reconnects must send
 * everything again. The plan remains valid while all scan results are unchanged. Until the cluster is bootstrapped, a
 * new plan may replace it.
 */
import type { NodeId, Uuid } from "../../../platform/base/branded-id-types.js";
import { named } from "../../../platform/format/lists.js";
import { Signal } from "../../../platform/world/signal.js";
import { withSaltSecret } from "../config-entries-builder.js";
import { decidePlan } from "../plan/decide-plan.js";
import { TakeoverRejected, type NodeBuilt, type Rejection } from "../types.js";
import { isDecidedOn, type Agreement } from "./agreed-plan.js";
import { awaitedNodes, awaitsFirstBroker, emptyBrokers } from "./awaited-nodes.js";
import { bootstrapQuorum, isBootstrapped } from "./bootstrap-quorum.js";
import { TakeoverConnection, METHOD, TELL_MS, type Message, type NodeScanReport } from "./takeover-connection.js";
import type { LocalNode } from "./local-node.js";
import { takePart } from "./participant.js";
import { noData, ofNode, rejectionsOf, rejectIfAny } from "./shared-takeover-errors.js";
import type { RunningNodeDetector } from "./running-node-detector.js";

/** Connections beyond this limit are closed immediately. */
const LINES_MAX = 1_024;
const POLL_MS = 500;

/** A node that has sent its scan results. The UUIDs identify an `Agreement`. */
interface Seat extends NodeScanReport {
  readonly line: TakeoverConnection;
  waiting: string;
  sent: Uuid | null;
  stored: Uuid | null;
  built: { readonly by: Uuid; readonly report: NodeBuilt } | null;
  confirmed: number;
}

type End = Extract<Message, { kind: "founded" | "refused" }>;

export class TakeoverCoordinator {
  readonly #lines = new Set<TakeoverConnection>();
  readonly #seats = new Map<NodeId, Seat>();
  /** Open connections that a newer one from the same node id has replaced. No plan is made until they close. */
  readonly #replaced = new Map<TakeoverConnection, NodeId>();
  /** The nodes that must be told the outcome, and the nodes that have acknowledged it. */
  readonly #seen = new Set<NodeId>();
  readonly #informed = new Set<NodeId>();
  readonly #changed: Signal;
  #agreement: Agreement | null;
  #end: End | null = null;
  /** The latest confirmation round. It becomes invalid when a node connects or disconnects. */
  #round = { number: 0, isValid: false };
  #changes = 0;
  #checkedMs = -Infinity;
  #isListening = false;
  #isFounding = false;
  #isClosed = false;

  constructor(
    readonly node: LocalNode,
    readonly lookout: RunningNodeDetector,
  ) {
    this.#changed = new Signal(node.world);
    const stored = node.stored?.agreement;
    this.#agreement = stored?.founder === node.setup.nodeId ? stored : null;
  }

  /** Returns when this node's takeover is complete, or the cluster is already running. @throws TakeoverRejected */
  async run(): Promise<void> {
    const { node } = this;
    const agreement = this.#agreement;
    if (
      agreement !== null &&
      node.builtBy !== null &&
      (await isBootstrapped(node.world, node.quorumDirectory, agreement))
    ) {
      await node.checkFoundedFiles();
      this.#end = { kind: "founded", agreementId: agreement.id };
      await this.#inform().finally(() => this.#close());
    } else {
      const [near, far] = TakeoverConnection.pair();
      this.#accept(near);
      const own = takePart(node, far, node.setup.nodeId, () => Promise.resolve());
      own.catch((error: unknown) => (error instanceof TakeoverRejected ? undefined : this.#close()));
      const gathered = this.#gather().finally(() => this.#close());
      await Promise.allSettled([own, gathered]);
      await own; // this node's own error takes precedence
      await gathered;
    }
    if (this.#end?.kind === "refused") throw new TakeoverRejected(this.#end.refusals);
    if (this.#end !== null) await node.complete();
  }

  async #gather(): Promise<void> {
    while (this.#end === null) {
      if (this.#isClosed || this.lookout.found !== null) return;
      const changes = this.#changes;
      const rejections = await rejectionsOf(this.#step());
      if (rejections.length > 0) this.#reject(rejections);
      if (changes === this.#changes) await this.#changed.wait(POLL_MS);
    }
    await this.#inform();
  }

  async #step(): Promise<void> {
    const own = this.#seats.get(this.node.setup.nodeId);
    if (own === undefined) return;
    const seats = [...this.#seats.values()].sort((a, b) => a.survey.nodeId - b.survey.nodeId);
    const missing = this.#awaited();
    if (missing.length > 0) {
      // Only voters can be probed, because the addresses of other brokers are unknown.
      const hasVoter = this.node.setup.voters.some(({ id }) => missing.includes(id));
      const hint = hasVoter ? this.lookout.occupiedText(missing) : ". If Kafka is still running there, stop it first";
      return this.#waitFor(`waiting for the takeover on ${named("node", missing)}${hint}`);
    }
    if (awaitsFirstBroker(seats.map(({ survey: inventory }) => inventory)))
      return this.#waitFor("waiting for the takeover on a broker that has Kafka's files");
    if (this.#replaced.size > 0)
      return this.#waitFor(
        `waiting for an earlier takeover process to exit on ${named("node", [...this.#replaced.values()])}`,
      );
    const agreement = this.#agreement;
    const present = seats.map(({ survey: inventory, digest }) => ({ id: inventory.nodeId, digest }));
    if (agreement === null || !isDecidedOn(agreement, present)) return this.#decide(seats, present);

    // Other nodes receive the plan only after the coordinator has stored it durably.
    for (const seat of own.stored === agreement.id ? seats : [own]) {
      if (seat.sent !== agreement.id) seat.line.send({ kind: "plan", agreement });
      seat.sent = agreement.id;
    }
    const building = seats
      .filter(({ built }) => built?.by !== agreement.id)
      .map(({ survey: inventory }) => inventory.nodeId);
    if (building.length > 0)
      return this.#say(`waiting for ${named("node", building)} to build the new log directories`, building);

    // A node may have finished long ago, and its connection may have failed silently, so each must confirm.
    if (!this.#round.isValid) {
      this.#round = { number: this.#round.number + 1, isValid: true };
      for (const { line } of seats) line.send({ kind: "confirm", round: this.#round.number });
    }
    if (seats.some(({ confirmed }) => confirmed !== this.#round.number)) return;
    await this.#found(agreement, seats);
  }

  async #decide(seats: readonly Seat[], nodes: Agreement["nodes"]): Promise<void> {
    const { world, setup, options } = this.node;
    const changes = this.#changes;
    await this.lookout.check(); // an excluded voter may be running after all
    if (changes !== this.#changes || this.lookout.found !== null) return;

    const inventories = seats.map(({ survey: inventory }) => inventory);
    if (inventories.every(({ cluster }) => cluster === null)) rejectIfAny([noData(setup)]);
    rejectIfAny(emptyBrokers(inventories));
    const nowMs = Math.floor(world.clock.wallMs());
    const acceptLoss = seats.flatMap((seat) => seat.acceptLoss ?? []);
    const { plan, rejections } = decidePlan(inventories, { without: options.without, acceptLoss, nowMs });
    if (plan === null) throw new TakeoverRejected(rejections);
    this.#agreement = {
      id: world.random.uuid(),
      attempt: 1 + Math.max(nowMs, this.#agreement?.attempt ?? 0, ...seats.map(({ attempt }) => attempt)),
      founder: setup.nodeId,
      voters: setup.voters,
      nodes,
      plan: { ...plan, kept: withSaltSecret(plan.kept, world.random) },
    };
    this.#round.isValid = false;
    this.#onChange();
  }

  /** Bootstraps the cluster. Later rejections are ignored, because the bootstrap may already have taken effect. */
  async #found(agreement: Agreement, seats: readonly Seat[]): Promise<void> {
    const built = seats.flatMap((seat) => seat.built?.report ?? []);
    this.#isFounding = true;
    await bootstrapQuorum(this.node.world, this.node.quorumDirectory, agreement, built);
    this.#endWith({ kind: "founded", agreementId: agreement.id });
  }

  #awaited(): readonly NodeId[] {
    const { setup, options } = this.node;
    const inventories = [...this.#seats.values()].map(({ survey: inventory }) => inventory);
    return awaitedNodes(inventories, { voters: setup.voters, without: options.without, agreement: this.#agreement });
  }

  async #waitFor(text: string): Promise<void> {
    const { world } = this.node;
    await this.#listen();
    this.#say(text, []);
    if (world.clock.nowMs() - this.#checkedMs < POLL_MS) return;
    this.#checkedMs = world.clock.nowMs();
    world.own(this.lookout.check(), "looking for a running cluster");
  }

  #say(text: string, except: readonly NodeId[]): void {
    for (const [id, seat] of this.#seats) {
      if (seat.waiting !== text && !except.includes(id)) seat.line.send({ kind: "waiting", text });
      seat.waiting = text;
    }
  }

  #reject(rejections: readonly Rejection[]): void {
    if (this.#end !== null || this.#isFounding) return;
    for (const id of this.#awaited()) this.#seen.add(id);
    this.#endWith({ kind: "refused", nodeId: this.node.setup.nodeId, refusals: rejections });
  }

  #endWith(end: End): void {
    this.#end = end;
    for (const line of this.#lines) line.send(end);
    this.#onChange();
  }

  /** Waits briefly for all nodes to acknowledge the outcome. A node that misses it learns it on its next run. */
  async #inform(): Promise<void> {
    const { world, setup, notes } = this.node;
    const hasFounded = this.#end?.kind === "founded";
    const all = hasFounded ? (this.#agreement?.nodes ?? []).map(({ id }) => id) : [...this.#seen];
    const uninformed = () => all.filter((id) => id !== setup.nodeId && !this.#informed.has(id));
    // A running Kafka may be using the listener's port.
    const mayListen = this.#end?.kind !== "refused" || !this.#end.refusals.some(({ code }) => code === "kafka-running");
    if (uninformed().length > 0 && mayListen) await this.#listen();
    const untilMs = world.clock.nowMs() + TELL_MS;
    while (this.#isListening && uninformed().length > 0 && world.clock.nowMs() < untilMs)
      await this.#changed.wait(untilMs - world.clock.nowMs());
    if (!hasFounded || uninformed().length === 0) return;
    notes.push(
      `${named("node", uninformed())} did not confirm completion. After this node has started, run the takeover again on any node where it did not complete`,
    );
  }

  // ---- Connections

  async #listen(): Promise<void> {
    if (this.#isListening) return;
    this.#isListening = true;
    await this.node.options.listen?.();
    this.node.world.rpc.serve(METHOD, (stream) => this.#accept(TakeoverConnection.over(stream)));
  }

  #accept(line: TakeoverConnection): void {
    if (this.#isClosed || this.#lines.size >= LINES_MAX) return line.close();
    const { world, setup, options, source } = this.node;
    const { build, without } = options;
    const founded = this.#end?.kind === "founded" ? this.#end.agreementId : null;
    this.#lines.add(line);
    line.send({ kind: "greeting", nodeId: setup.nodeId, build, clusterId: source.clusterId, without, founded });
    if (this.#end?.kind === "refused") line.send(this.#end);
    world.own(this.#follow(line), "listening to a node");
  }

  async #follow(line: TakeoverConnection): Promise<void> {
    let seat: Seat | null = null;
    for (let message = await line.next(); message !== null; message = await line.next()) {
      if (message.kind === "survey") seat ??= this.#seat(line, message);
      else if (message.kind === "done" || message.kind === "refused") this.#onLast(line, message);
      else if (seat === null) line.close();
      else if (message.kind === "stored") seat.stored = message.agreementId;
      else if (message.kind === "built") seat.built = { by: message.agreementId, report: message.built };
      else if (message.kind === "confirmed") seat.confirmed = message.round;
      this.#onChange();
    }
    this.#lines.delete(line);
    if (seat === null) return;
    if (!this.#replaced.delete(line)) this.#seats.delete(seat.survey.nodeId);
    this.#round.isValid = false;
    this.#onChange();
  }

  /**
   * Registers a node. An earlier connection with the same node id probably belongs to a dead process. If that process
   * is alive, it rejects the takeover.
   */
  #seat(line: TakeoverConnection, report: NodeScanReport): Seat {
    const { nodeId } = report.survey;
    const seat = { ...report, line, waiting: "", sent: null, stored: null, built: null, confirmed: 0 };
    const before = this.#seats.get(nodeId)?.line;
    before?.send({ kind: "replaced", by: line.remote });
    if (before !== undefined) this.#replaced.set(before, nodeId);
    this.#seats.set(nodeId, seat);
    this.#seen.add(nodeId);
    this.#round.isValid = false;
    return seat;
  }

  #onLast(line: TakeoverConnection, message: Extract<Message, { kind: "done" | "refused" }>): void {
    this.#informed.add(message.nodeId);
    line.close();
    if (message.kind === "refused") this.#reject(ofNode(message.nodeId, message.refusals));
  }

  #onChange(): void {
    this.#changes++;
    this.#changed.notify();
  }

  #close(): void {
    this.#isClosed = true;
    for (const line of this.#lines) line.close();
    this.#onChange();
  }
}
