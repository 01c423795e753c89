/** A cluster of three full brokers, each a `kontiki node` process, for experiments with a continuous producer. */
import { freePorts } from "../../../platform/host/network/free-ports.js";
import { machineMs } from "../../../platform/host/cross-process-monotonic-clock.js";
import { pathBeside } from "../../../platform/host/process/args-env-stdio.js";
import { processAtPort } from "../../../platform/host/network/process-tcp-stats.js";
import { CreateTopicsRequest, CreateTopicsResponse } from "../../../protocol/wire/messages/19-create-topics.js";
import { ElectLeadersRequest, ElectLeadersResponse } from "../../../protocol/wire/messages/43-elect-leaders.js";
import type { Remote } from "../../../platform/world/network.js";
import { clusterSettings, rolesOf, type ClusterPlan, type NodePorts } from "./cluster-settings.js";
import { until, type Trial } from "./experiment-context.js";
import { LabCluster, NODES, READY } from "./lab-cluster.js";
import type { BrokerConnectionPool } from "./probe/broker-connection-pool.js";
import { LeaderSearch } from "./probe/leader-search.js";
import { clientParty, controlParty, nodeParty, SERVICE } from "./network-partitions.js";
import { Cuts, Relay, type Party } from "./tcp-relay.js";

const HOST = "127.0.0.1";
/** The timeout of one topic creation attempt, after which an administrator would retry. */
const TRY_MS = 1_000;

export class NodeCluster extends LabCluster {
  readonly brokers: LeaderSearch;
  readonly brokerIds: readonly number[];
  /** The ids of the nodes that can become the active controller. */
  readonly controllerIds: readonly number[];

  private constructor(
    trial: Trial,
    plan: ClusterPlan,
    readonly cuts: Cuts,
    readonly relays: readonly Relay[],
  ) {
    super(trial, plan);
    ({ brokers: this.brokerIds, controllers: this.controllerIds } = rolesOf(plan));
    const addresses = this.brokerIds.map(
      (id) => [id, { host: HOST, port: plan.nodes[id - 1]?.client.port ?? 0 }] as const,
    );
    this.brokers = new LeaderSearch(trial.lab.world, new Map(addresses));
  }

  /** @param isRelayed whether connections between nodes and to ZooKeeper pass through relays, which can block them */
  static async start(trial: Trial, isRelayed = false): Promise<NodeCluster> {
    const { lab, contender, service, name } = trial;
    const count = contender.isSeparate === true ? 2 * NODES : NODES;
    const ports = await freePorts(2 * count);
    const cuts = new Cuts();
    const relays: Relay[] = [];
    let cluster: NodeCluster | null = null;
    const advertise = async (party: Party, { host, port }: Remote): Promise<number> => {
      if (!isRelayed) return port;
      const relay = await Relay.start(
        lab.world,
        cuts,
        { party, host, port },
        (from, to) => cluster?.partyAt(from, to) ?? null,
      );
      relays.push(relay);
      return relay.port;
    };
    const nodes: NodePorts[] = [];
    for (let i = 0; i < count; i++) {
      const [client = 0, control = 0] = [ports[i], ports[count + i]];
      nodes.push({
        client: { port: client, advertised: await advertise(clientParty(i + 1), { host: HOST, port: client }) },
        control: { port: control, advertised: await advertise(controlParty(i + 1), { host: HOST, port: control }) },
      });
    }
    const zookeeper: Remote[] = [];
    for (const server of service.servers) zookeeper.push({ host: HOST, port: await advertise(SERVICE, server) });
    const directory = `${lab.directory}/${name}`;
    cluster = new NodeCluster(
      trial,
      { contender, profile: lab.profile, nodes, zookeeper, name, directory },
      cuts,
      relays,
    );
    for (const id of cluster.ids) cluster.launch(id);
    await cluster.ready();
    return cluster;
  }

  /** The total number of configuration lines of all nodes. */
  get settingLines(): number {
    return this.ids.reduce((sum, id) => sum + clusterSettings(this.plan, id - 1).size, 0);
  }

  launch(id: number): void {
    const settings = [...clusterSettings(this.plan, id - 1)].map(
      ([name, value]) => [`KAFKA_${name.toUpperCase().replaceAll(".", "_")}`, value] as const,
    );
    const script = pathBeside(__dirname, "../../../main.js");
    this.startNode(id, { script, arguments: ["node"], environment: Object.fromEntries(settings) });
    // A new process is not the active controller.
    this.events.push({ atMs: machineMs(), node: id, name: "controller-resigned" });
  }

  /** Waits until every node is running and every broker serves clients. */
  async ready(): Promise<void> {
    await until(this.trial.lab.world, READY, `${this.trial.name} is ready`, () =>
      this.ids.every((id) => {
        const { isRunning, events, about, lastWords } = this.process(id);
        if (!isRunning) throw new Error(`${about.name} has exited: ${lastWords}`);
        return !this.brokerIds.includes(id) || events.some((one) => one.name === "node-ready");
      }),
    );
  }

  async createTopic(name: string, partitions: number): Promise<void> {
    await until(this.trial.lab.world, READY, `${name} is created`, () =>
      this.#create(this.brokers.link(1), name, { partitions, replicas: NODES, withinMs: READY.withinMs }),
    );
  }

  /** Sends CreateTopics to all brokers concurrently. Returns whether any of them created the topic in time. */
  async tryTopic(name: string): Promise<boolean> {
    const attempts = this.brokerIds.map(async (id) => {
      const isCreated = await this.#create(this.brokers.link(id), name, {
        partitions: 1,
        replicas: 1,
        withinMs: TRY_MS,
      });
      if (!isCreated) throw new Error("not created");
      return true;
    });
    return Promise.any(attempts).catch(() => false);
  }

  async #create(
    link: BrokerConnectionPool,
    name: string,
    options: { readonly partitions: number; readonly replicas: number; readonly withinMs: number },
  ): Promise<boolean> {
    const { partitions, replicas, withinMs } = options;
    const topic = { name, numPartitions: partitions, replicationFactor: replicas, assignments: [], configs: [] };
    const request = { topics: [topic], timeoutMs: withinMs, validateOnly: false };
    const response = await link.ask(CreateTopicsRequest, CreateTopicsResponse, request, withinMs);
    const code = response?.topics[0]?.errorCode;
    return code === 0 || code === TOPIC_ALREADY_EXISTS;
  }

  /** Moves leadership back to the preferred replicas. */
  async electPreferred(): Promise<void> {
    const request = { electionType: PREFERRED, topicPartitions: null, timeoutMs: READY.withinMs };
    await this.brokers.link(1).ask(ElectLeadersRequest, ElectLeadersResponse, request, READY.withinMs);
  }

  /** Waits until every partition has a leader and all replicas are in sync. */
  async awaitInSync(topic: string, partitions: number): Promise<void> {
    await until(this.trial.lab.world, READY, `${topic} is in sync`, async () => {
      for (let partition = 0; partition < partitions; partition++) {
        const leader = await this.brokers.leader(topic, partition);
        if (leader === null || leader.inSync < NODES) return false;
      }
      return true;
    });
  }

  /** The node of the active controller: elected last, and not resigned. */
  get controller(): number | null {
    return this.activeControllers(machineMs()).at(-1) ?? null;
  }

  /** Returns the live nodes that considered themselves the active controller at `atMs`, in order of election. */
  activeControllers(atMs: number): readonly number[] {
    const turns = new Map<number, boolean>();
    for (const { node, name, atMs: loggedMs } of this.events) {
      if (loggedMs > atMs) continue;
      if (name === "controller-elected" || name === "controller-resigned") {
        turns.delete(node);
        turns.set(node, name === "controller-elected");
      }
    }
    return [...turns].filter(([node, isActive]) => isActive && this.process(node).isRunning).map(([node]) => node);
  }

  /** Identifies the node whose process has a connection from local port `port` to `toPort`. */
  partyAt(port: number, toPort: number): Party {
    const owners = new Map(this.running.map((id) => [this.process(id).pid, nodeParty(id)]));
    const pid = processAtPort(port, owners.keys(), toPort);
    return pid === null ? null : (owners.get(pid) ?? null);
  }

  override async close(): Promise<void> {
    this.brokers.close();
    await super.close();
    await Promise.all(this.relays.map((relay) => relay.close()));
  }
}

const TOPIC_ALREADY_EXISTS = 36;
/** The election type. */
const PREFERRED = 0;
