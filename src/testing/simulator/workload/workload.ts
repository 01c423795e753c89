/**
 * Runs the plan's clients, each on its own machine, and the oracle that checks their history.
 *
 *     plan ──▶ clients ──(Kafka protocol over simulated connections)──▶ brokers
 *                 └──▶ history ──▶ oracle/ ──▶ run.violate
 *
 * A client whose process dies is restarted after a delay, without its previous state. The outcomes of its in-flight
 * operations remain unknown.
 */
import { Oracle } from "../oracle/oracle.js";
import type { SimProcess } from "../../sim-host/machine.js";
import type { ClientPlan } from "../plan/plan-schema.js";
import { type Counts, type Removals, type Run, textOf } from "../run-types.js";
import type { SeededRandom } from "../../sim-host/seeded-random.js";
import { TopicAdmin, adminTopics } from "./topic-admin.js";
import { Bank } from "./bank.js";
import { type Actor, type ClientProcess, ClientContext, type Site } from "./client-context.js";
import { ConsumerGroupMember } from "./consumer-group-member.js";
import { TransactionalCopier } from "./transactional-copier.js";
import { DiskMover } from "./disk-mover.js";
import { FinalReader } from "./final-reader.js";
import { ClassicGroupMember } from "./classic-group-member.js";
import { OffsetMonitor } from "./offset-monitor.js";
import { Producer } from "./producer.js";
import { StandaloneConsumer } from "./standalone-consumer.js";
import { fillerTopics, TopicSetup } from "./topic-setup.js";
import { Reassigner } from "./reassigner.js";
import { SchemaRegistrar } from "./schema-registrar.js";
import { ShareMember } from "./share-member.js";
import { RunAllowances } from "./run-allowances.js";
import { VoterAdmin } from "./voter-admin.js";
import { drawVersions, NEWEST, type Versions } from "./request-building-helpers.js";

const COME_BACK_MS = 1_500;

/** The state of a client that persists across restarts. */
interface Client {
  readonly name: string;
  readonly seeded: SeededRandom;
  readonly versions: Versions;
  readonly make: (body: ClientProcess) => Actor;
  starts: number;
  /** Whether the client has stopped permanently. */
  isGone: boolean;
  process: SimProcess | null;
  actor: Actor | null;
}

export class Workload {
  readonly oracle: Oracle;
  readonly #context: ClientContext;
  readonly #clients: Client[] = [];
  readonly #seeded: SeededRandom;
  #closed = false;

  /** @param keep whether to keep the history for export */
  constructor(
    readonly run: Run,
    { keep }: { readonly keep: boolean } = { keep: false },
  ) {
    const { sim, plan } = run;
    this.#seeded = sim.seeded.fork("clients");
    const allowances = new RunAllowances(
      run,
      run.cluster.nodes.map(({ machine }) => machine.clock),
    );
    this.oracle = new Oracle({
      allowances,
      violate: (rule, text) => run.violate(rule, text),
      cover: (point) => run.cover(point),
      keep,
    });
    const site: Site = {
      bootstrap: run.cluster.bootstrap,
      nowMs: () => sim.nowMs,
      get inFaults() {
        return sim.nowMs < plan.phases.faultsMs;
      },
      cover: (point) => run.cover(point),
      starts: (host) => sim.machine(host).starts,
    };
    this.#context = new ClientContext(site, this.oracle);
    const others = sim.onHalt;
    sim.onHalt = (halt) => {
      others(halt);
      const client = this.#clients.find((one) => one.process !== null && one.process.name === halt.process);
      if (client !== undefined) this.#died(client, halt.cause);
    };
    const shareGroups = plan.clients.filter((client) => client.kind === "share-group");
    this.#add(
      "setup",
      NEWEST,
      (body) => new TopicSetup(body, [...plan.topics, ...fillerTopics(plan.metadataBytes ?? 0)], shareGroups),
    );
    for (const client of plan.clients) this.#addPlanned(client);
  }

  get counts(): Counts {
    return this.#context.counts;
  }

  /**
   * Stops producers and admin clients from starting new operations, while consumers continue. If the plan has faults,
   * one member of each classic or share group with several members is killed permanently, so that the others have to
   * take over.
   */
  stop(): void {
    this.#context.stopping = true;
    const {
      sim,
      plan: { clients, faults },
    } = this.run;
    if (faults.length === 0) return;
    for (const plan of clients) {
      const last =
        (plan.kind === "group" || plan.kind === "share-group") && plan.members > 1
          ? this.#clients.find(({ name }) => name === `${plan.name}-${plan.members}`)
          : undefined;
      if (last === undefined) continue;
      last.isGone = true;
      const { process } = last;
      if (process !== null) sim.at(sim.nowMs, () => sim.machine(last.name).crash(process));
    }
  }

  /**
   * Makes each producer with acks=all write to all its partitions.
   * @returns a check that describes a producer that is still missing an acknowledgement, or returns null
   */
  probeWrites(): () => string | null {
    const { sim } = this.run;
    const sinceMs = sim.nowMs;
    const producers = this.#clients.flatMap(({ actor }) =>
      actor instanceof Producer && actor.plan.acks === -1 ? [actor] : [],
    );
    for (const producer of producers) sim.at(sinceMs, () => producer.probeWrites(sinceMs));
    return () => {
      const stuck = producers.find((producer) => producer.unwrittenSince(sinceMs) !== null);
      return stuck === undefined
        ? null
        : `${stuck.plan.name} gets no acknowledgement for ${stuck.unwrittenSince(sinceMs)}`;
    };
  }

  /** Describes the first unfinished operation of any client, including the final read. Null if there is none. */
  get pending(): string | null {
    const client = this.#clients.find(({ actor }) => (actor?.pending ?? null) !== null);
    return client === undefined ? null : `${client.name} waits for ${client.actor?.pending}`;
  }

  /**
   * Starts the final read. Call this after `stop`, once `pending` is null. `pending` is then non-null until the read
   * finishes.
   */
  finalRead(): void {
    const { plan } = this.run;
    const admins = plan.clients
      .filter((client) => client.kind === "admin" && client.trims === undefined)
      .map(({ name }) => adminTopics(name));
    const trims = admins
      .flatMap((names) => names.slice(-1))
      .filter((name) => this.oracle.observed.partitions.some(({ topic }) => topic === name));
    const task = {
      topics: [...plan.topics.map(({ name }) => name), ...trims],
      transactional: new Set(plan.clients.flatMap((client) => transactional(client))),
      copies: plan.clients.filter((client) => client.kind === "copy"),
      shareGroups: plan.clients.filter((client) => client.kind === "share-group"),
      others: admins.flat().filter((name) => !trims.includes(name)),
      groups: plan.clients.filter((client) => client.kind === "group" || client.kind === "consumers"),
      positions: () =>
        this.#clients.flatMap(({ actor }) => (actor instanceof StandaloneConsumer ? actor.positions : [])),
    };
    this.#add("final", NEWEST, (body) => new FinalReader(body, task));
  }

  close(): void {
    this.#closed = true;
    for (const client of this.#clients) client.process?.end("the workload is over");
  }

  // ---- clients

  #addPlanned(plan: ClientPlan): void {
    const names =
      "members" in plan ? Array.from({ length: plan.members }, (_, i) => `${plan.name}-${i + 1}`) : [plan.name];
    const versions = plan.kind === "consumers" ? NEWEST : drawVersions(this.#seeded.fork(plan.name).fork("versions"));
    for (const name of names) this.#add(name, versions, (body) => actorOf(plan, body, this.run.removals));
  }

  #add(name: string, versions: Versions, make: (body: ClientProcess) => Actor): void {
    const client: Client = {
      name,
      seeded: this.#seeded.fork(name),
      versions,
      make,
      starts: 0,
      isGone: false,
      process: null,
      actor: null,
    };
    this.#clients.push(client);
    this.#start(client);
  }

  #start(client: Client): void {
    if (this.#closed || client.isGone || client.process !== null) return;
    const { sim } = this.run;
    const machine = sim.machine(client.name);
    const process = machine.start({ name: "client" });
    client.process = process;
    client.starts++;
    const world = process.world({ role: "client" });
    const actor = client.make({
      context: this.#context,
      world,
      name: `${client.name}.${client.starts}`,
      client: client.name,
      draws: client.seeded.fork(client.starts),
      versions: client.versions,
      crash: () => sim.at(sim.nowMs, () => machine.crash(process)),
    });
    client.actor = actor;
    world.clock.soon(() => world.own(actor.run(), client.name));
  }

  #died(client: Client, cause: unknown): void {
    const { sim } = this.run;
    client.process = null;
    client.actor?.died?.();
    client.actor = null;
    if (cause !== undefined) this.run.violate("client", `${client.name}: ${textOf(cause)}`);
    if (!this.#closed)
      sim.at(sim.nowMs + client.seeded.fork(`back ${client.starts}`).around(COME_BACK_MS), () => this.#start(client));
  }
}

export function actorOf(plan: ClientPlan, body: ClientProcess, removals: Removals): Actor {
  switch (plan.kind) {
    case "producer":
      return new Producer(body, plan);
    case "reader":
      return new StandaloneConsumer(body, plan);
    case "group":
      return new ClassicGroupMember(body, plan);
    case "consumers":
      return new ConsumerGroupMember(body, plan);
    case "share-group":
      return new ShareMember(body, plan);
    case "bank":
      return new Bank(body, plan);
    case "copy":
      return new TransactionalCopier(body, plan);
    case "onlooker":
      return new OffsetMonitor(body, plan);
    case "reassigner":
      return new Reassigner(body, plan);
    case "disk-mover":
      return new DiskMover(body, plan);
    case "admin":
      return new TopicAdmin(body, plan);
    case "registrar":
      return new SchemaRegistrar(body, plan);
    case "voter-admin":
      return new VoterAdmin(body, plan, removals);
  }
}

/** Topics that a client writes in transactions. */
function transactional(client: ClientPlan): readonly string[] {
  if (client.kind === "copy") return [client.to];
  if (client.kind !== "bank") return [];
  return client.table === undefined ? [client.topic] : [client.topic, client.table.topic];
}
