/**
 * Probes and queries the brokers of a possibly unhealthy cluster. Each step has a short timeout and its own connection,
 * so one that hangs does not delay the others.
 */
import { NetworkFault } from "../../platform/world/network.js";
import { ZOOKEEPER } from "../../platform/base/stable-error-message-phrases.js";
import { hasQuorum } from "../../client/admin/quorum.js";
import { ClusterClient } from "../../client/cluster/cluster-client.js";
import { nullOnError, rejectionIn, Retriable } from "../../client/cluster/errors.js";
import { type Address, KafkaClient, type ConnectOptions } from "../../client/cluster/kafka-client.js";
import { canDescribeCluster, describeCluster } from "../../client/cluster/cluster-and-coordinator-discovery.js";
import { waitForElection } from "../voters/await-quorum-leader.js";
import type { BrokerFacts, ExplainOptions } from "./diagnosis-input-types.js";

const PROBE_MS = 1_500;
const KNOCK_MS = 500;
/** Allows for the events request, which takes a second if a node is frozen. */
const REQUEST_MS = 2_500;

export interface Probe extends Pick<BrokerFacts, "id" | "isFenced" | "reach" | "state"> {
  readonly address: Address;
}

export class ClusterProbe {
  /** Notes about information that could not be collected, with the reasons. */
  readonly unknown = new Set<string>();
  readonly #cluster: ClusterClient;
  #noQuorum: Promise<string | null> | null = null;

  /** @param metadataBroker the healthiest broker, which is used for metadata requests */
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
  static async open(first: KafkaClient, options: ExplainOptions = {}): Promise<ClusterProbe> {
    const [listed, maySeeCluster] = await Promise.all([brokersOf(first), first.may("describe")]);
    const probes = await Promise.all(
      listed.map(async (one): Promise<Probe> => ({ ...one, ...(await probe(first.connectOptions, one)) })),
    );
    const { state } = first.broker.greeting;
    const given: Probe = { id: state?.nodeId ?? -1, address: first.address, isFenced: false, reach: "answered", state };
    const best = [...probes, given].toSorted((a, b) => unreliability(a) - unreliability(b))[0] ?? given;
    return new ClusterProbe(first, new Map(probes.map((one) => [one.id, one])), best, maySeeCluster, options);
  }

  /** Runs requests on a broker. @throws UserError, or Retriable immediately if the broker failed the initial probe */
  async ask<T>(broker: number | "metadata", run: (client: KafkaClient) => Promise<T>): Promise<T> {
    const found = broker === "metadata" ? this.metadataBroker : this.probes.get(broker);
    if (found?.reach !== "answered") throw new Retriable(`broker ${broker} does not respond`);
    return this.#cluster.atAddress(found.address, run);
  }

  /** Like `ask`, but returns null on failure. */
  at<T>(broker: number | "metadata", run: (client: KafkaClient) => Promise<T>): Promise<T | null> {
    return nullOnError(this.ask(broker, run));
  }

  /** Whether all unfenced brokers responded. */
  get isWhole(): boolean {
    return [...this.probes.values()].every(({ reach, isFenced }) => isFenced || reach === "answered");
  }

  get isOnZooKeeper(): boolean {
    return this.metadataBroker.state !== null && !hasQuorum(this.first);
  }

  /** Returns why the cluster has no active controller, or null if it has one or its state is unknown. */
  noQuorum(): Promise<string | null> {
    return (this.#noQuorum ??= this.#askQuorum());
  }

  async #askQuorum(): Promise<string | null> {
    const { state } = this.metadataBroker;
    // A broker that has lost its ZooKeeper connection still reports the last known controller.
    const lost = state?.troubles.find((text) => text.includes(ZOOKEEPER));
    if (lost !== undefined) return lost;
    const hasNone = state !== null && state.controllerId < 0;
    if (state !== null && !hasNone && this.isWhole) return null;
    const response = await this.at("metadata", (broker) => waitForElection(broker, () => undefined));
    if (response?.kind === "leaderless") return response.why;
    if (response?.kind === "led" || !hasNone) return null;
    return state.troubles[0] ?? "no reachable broker reports an active controller";
  }
}

/** Ranks a broker as a metadata source; lower is better. A broker without a controller has stale metadata. */
function unreliability({ reach, state, isFenced }: Probe): number {
  if (reach !== "answered" || state?.isServing === false) return Infinity;
  return ((state?.controllerId ?? 0) < 0 ? 4 : 0) + (state?.troubles.length ? 2 : 0) + (isFenced ? 1 : 0);
}

type ListedBroker = Pick<Probe, "id" | "address" | "isFenced">;

async function brokersOf(client: KafkaClient): Promise<readonly ListedBroker[]> {
  const cluster = await describeCluster(client).then(
    (description) => description.cluster,
    (error: unknown) => {
      if (canDescribeCluster(client) && rejectionIn(error) === null) throw error;
      return null;
    },
  );
  if (cluster !== null)
    return cluster.brokers.map(({ brokerId: id, host, port, isFenced }) => ({ id, address: { host, port }, isFenced }));
  const { brokers } = await client.metadata([]);
  return brokers.map(({ nodeId: id, host, port }) => ({ id, address: { host, port }, isFenced: false }));
}

async function probe(
  connectOptions: ConnectOptions,
  { id, address }: ListedBroker,
): Promise<Pick<Probe, "reach" | "state">> {
  const begunMs = connectOptions.clock.nowMs();
  const client = await nullOnError(KafkaClient.connect(connectOptions, [address], PROBE_MS));
  client?.close();
  const state = client?.broker.greeting.state ?? null;
  if (client !== null)
    return (state?.nodeId ?? id) === id ? { reach: "answered", state } : { reach: "unreachable", state: null };
  const hasTimedOut = connectOptions.clock.nowMs() - begunMs >= PROBE_MS * 0.9;
  const port = await knock(connectOptions, address);
  // A proxy in front of a dead broker also accepts the connection, but closes it immediately.
  return { reach: port === "silent" && !hasTimedOut ? "unreachable" : port, state };
}

/** Classifies an unresponsive address by opening a plain TCP connection. */
async function knock({ network }: ConnectOptions, address: Address): Promise<Exclude<Probe["reach"], "answered">> {
  try {
    (await network.connect({ ...address, timeoutMs: KNOCK_MS })).destroy();
    return "silent";
  } catch (error) {
    if (!(error instanceof NetworkFault)) throw error;
    return error.code === "refused" ? "refused" : "unreachable";
  }
}
