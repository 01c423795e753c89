/**
 * Reaches the brokers of a cluster that may be in trouble. Every step has a short deadline and a connection of its
 * own, so that one that hangs delays no other.
 */
import { NetworkFault } from "../../platform/world/network.js";
import { ZOOKEEPER } from "../../platform/base/wire-phrases.js";
import { hasQuorum } from "../../client/admin/quorum.js";
import { ClusterClient } from "../../client/cluster/cluster-client.js";
import { answered, refusalIn, Retriable } from "../../client/cluster/errors.js";
import { type Address, KafkaClient, type ConnectOptions } from "../../client/cluster/kafka-client.js";
import { canDescribeCluster, describeCluster } from "../../client/cluster/lookups.js";
import { waitForElection } from "../voters/election.js";
import type { BrokerFacts, ExplainOptions } from "./facts.js";

const PROBE_MS = 1_500;
const KNOCK_MS = 500;
/** The events of a cluster with a frozen node take a second. */
const REQUEST_MS = 2_500;

export interface Probe extends Pick<BrokerFacts, "id" | "isFenced" | "reach" | "state"> {
  readonly address: Address;
}

export class Survey {
  /** What could not be found out, and why. */
  readonly unknown = new Set<string>();
  readonly #cluster: ClusterClient;
  #noQuorum: Promise<string | null> | null = null;

  /** @param metadataBroker the most reliable one, whose metadata counts */
  private constructor(
    readonly first: KafkaClient,
    readonly probes: ReadonlyMap<number, Probe>,
    readonly metadataBroker: Probe,
    readonly maySeeCluster: boolean,
    readonly options: ExplainOptions,
  ) {
    this.#cluster = new ClusterClient(first, { requestMs: REQUEST_MS });
  }

  /** @throws Retriable */
  static async open(first: KafkaClient, options: ExplainOptions = {}): Promise<Survey> {
    const [listed, maySeeCluster] = await Promise.all([brokersOf(first), first.may("describe")]);
    const probes = await Promise.all(
      listed.map(async (one): Promise<Probe> => ({ ...one, ...(await probe(first.reach, one)) })),
    );
    const { state } = first.broker.greeting;
    const given: Probe = { id: state?.nodeId ?? -1, address: first.address, isFenced: false, reach: "answered", state };
    const best = [...probes, given].toSorted((a, b) => unreliability(a) - unreliability(b))[0] ?? given;
    return new Survey(first, new Map(probes.map((one) => [one.id, one])), best, maySeeCluster, options);
  }

  /** @throws UserError; Retriable at once for a broker that has not answered before */
  async ask<T>(broker: number | "metadata", run: (client: KafkaClient) => Promise<T>): Promise<T> {
    const found = broker === "metadata" ? this.metadataBroker : this.probes.get(broker);
    if (found?.reach !== "answered") throw new Retriable(`broker ${broker} does not respond`);
    return this.#cluster.atAddress(found.address, run);
  }

  /** Null where that fails. */
  at<T>(broker: number | "metadata", run: (client: KafkaClient) => Promise<T>): Promise<T | null> {
    return answered(this.ask(broker, run));
  }

  /** Do all brokers answer that are not fenced? */
  get isWhole(): boolean {
    return [...this.probes.values()].every(({ reach, isFenced }) => isFenced || reach === "answered");
  }

  get isOnZooKeeper(): boolean {
    return this.metadataBroker.state !== null && !hasQuorum(this.first);
  }

  /** Why the cluster has no active controller; null if it has one, or does not say. */
  noQuorum(): Promise<string | null> {
    return (this.#noQuorum ??= this.#askQuorum());
  }

  async #askQuorum(): Promise<string | null> {
    const { state } = this.metadataBroker;
    // A broker without ZooKeeper still names the last controller.
    const lost = state?.troubles.find((text) => text.includes(ZOOKEEPER));
    if (lost !== undefined) return lost;
    const hasNone = state !== null && state.controllerId < 0;
    if (state !== null && !hasNone && this.isWhole) return null;
    const answer = await this.at("metadata", (broker) => waitForElection(broker, () => undefined));
    if (answer?.kind === "leaderless") return answer.why;
    if (answer?.kind === "led" || !hasNone) return null;
    return state.troubles[0] ?? "no reachable broker reports an active controller";
  }
}

/** A broker without a controller has old metadata. */
function unreliability({ reach, state, isFenced }: Probe): number {
  if (reach !== "answered" || state?.isServing === false) return Infinity;
  return ((state?.controllerId ?? 0) < 0 ? 4 : 0) + (state?.troubles.length ? 2 : 0) + (isFenced ? 1 : 0);
}

type ListedBroker = Pick<Probe, "id" | "address" | "isFenced">;

async function brokersOf(client: KafkaClient): Promise<readonly ListedBroker[]> {
  const cluster = await describeCluster(client).then(
    (description) => description.cluster,
    (error: unknown) => {
      if (canDescribeCluster(client) && refusalIn(error) === null) throw error;
      return null;
    },
  );
  if (cluster !== null)
    return cluster.brokers.map(({ brokerId: id, host, port, isFenced }) => ({ id, address: { host, port }, isFenced }));
  const { brokers } = await client.metadata([]);
  return brokers.map(({ nodeId: id, host, port }) => ({ id, address: { host, port }, isFenced: false }));
}

async function probe(reach: ConnectOptions, { id, address }: ListedBroker): Promise<Pick<Probe, "reach" | "state">> {
  const begunMs = reach.clock.nowMs();
  const client = await answered(KafkaClient.connect(reach, [address], PROBE_MS));
  client?.close();
  const state = client?.broker.greeting.state ?? null;
  if (client !== null)
    return (state?.nodeId ?? id) === id ? { reach: "answered", state } : { reach: "unreachable", state: null };
  const hasTimedOut = reach.clock.nowMs() - begunMs >= PROBE_MS * 0.9;
  const port = await knock(reach, address);
  // A proxy in front of a dead broker accepts too, and closes at once.
  return { reach: port === "silent" && !hasTimedOut ? "unreachable" : port, state };
}

/** What it means if no broker answers at this port. */
async function knock({ network }: ConnectOptions, address: Address): Promise<Exclude<Probe["reach"], "answered">> {
  try {
    (await network.connect({ ...address, timeoutMs: KNOCK_MS })).destroy();
    return "silent";
  } catch (error) {
    if (!(error instanceof NetworkFault)) throw error;
    return error.code === "refused" ? "refused" : "unreachable";
  }
}
