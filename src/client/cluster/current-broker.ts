/**
 * Selects the broker that a command reads metadata from. A broker that is isolated from the controller, but not from
 * clients, keeps serving its old topics, leaders and end offsets.
 *
 *   the broker reports           the client
 *   "confirmed"                  uses it, without any further request
 *   nothing (Kafka, ZooKeeper)   uses it unless another broker contradicts it
 *   "unconfirmed"                switches to a confirmed broker; if there is none, every other broker must agree
 */
import { named } from "../../platform/format/lists.js";
import { addressText } from "../../platform/world/host-port-format.js";
import { ClusterMetadata } from "../connection/cluster-metadata.js";
import { nullOnError, Retriable } from "./errors.js";
import { type Address, KafkaClient } from "./kafka-client.js";
import { retryFor } from "./retry.js";
import { differenceOf } from "./stale-metadata-checks.js";

/** A broker that needs longer counts as silent. */
const PROBE_MS = 2_000;
/** Limits the connections of each command on a large cluster that cannot confirm its brokers. */
const SAMPLE_MAX = 8;
const SWITCHES_MAX = 3;
/** Outlasts an election on a busy machine, during which no broker is confirmed. */
const ELECTION = { forMs: 10_000, everyMs: 200 };

type Verdict =
  | { readonly kind: "current" }
  | { readonly kind: "outdated"; readonly better: Address; readonly why: string }
  | { readonly kind: "unverified"; readonly why: string };

export class CurrentBroker {
  #isVerified = false;

  /** Takes ownership of the connection. The caller must close `client`, which may be another connection by then. */
  constructor(
    public client: KafkaClient,
    private readonly bootstrap: readonly Address[],
  ) {}

  /** Switches brokers if another one has newer metadata. @returns why the result may still be outdated, or null */
  async find(): Promise<string | null> {
    for (let switches = 0; !this.#isVerified; switches++) {
      const verdict = await verify(this.client, this.bootstrap);
      if (verdict.kind === "current") break;
      if (verdict.kind === "unverified" || switches === SWITCHES_MAX) return verdict.why;
      const { connectOptions, timeoutMs } = this.client;
      const better = await nullOnError(KafkaClient.connect(connectOptions, [verdict.better], timeoutMs), Retriable);
      if (better === null) return verdict.why;
      this.client.close();
      this.client = better;
    }
    this.#isVerified = true;
    return null;
  }

  /** @throws Retriable if no broker with current metadata is found within the time of an election */
  require(): Promise<void> {
    const attempt = async () => {
      await this.client.reportedState();
      const doubt = await this.find();
      if (doubt === null) return;
      const status = this.client.aim("kontiki status");
      throw new Retriable(`cannot verify that the metadata is current: ${doubt}; run "${status}" to find the cause`);
    };
    if (this.#isVerified || this.client.confirmation === "confirmed") return Promise.resolve();
    return retryFor(this.client.connectOptions.clock, ELECTION, attempt, () => this.client.ended);
  }
}

const rankOf = ({ confirmation }: KafkaClient) => ({ unconfirmed: 0, unknown: 1, confirmed: 2 })[confirmation];

async function verify(client: KafkaClient, bootstrap: readonly Address[]): Promise<Verdict> {
  const { state } = client.broker.greeting;
  // A broker that has not joined its cluster answers no request, and the command reports its reason.
  if (client.confirmation === "confirmed" || state?.isServing === false) return { kind: "current" };
  const isUnconfirmed = client.confirmation === "unconfirmed";
  // Kontiki moves leadership before it fences a broker, so the broker lists alone may agree.
  const topics = isUnconfirmed ? null : [];
  const own = await client.metadata(topics);
  const cached = new ClusterMetadata();
  cached.update(own);
  const others = own.brokers.filter(({ nodeId }) => (state ? nodeId !== state.nodeId : own.brokers.length > 1));
  const listed = isUnconfirmed ? others : others.slice(0, SAMPLE_MAX);
  const known = new Set([client.address, ...listed].map(addressText));
  // These may have joined since the isolation began.
  const unlisted = isUnconfirmed ? bootstrap.filter((address) => !known.has(addressText(address))) : [];
  const where = addressText(client.address);
  const isolated = `the broker at ${where} has no contact with the controller`;

  const probe = async (address: Address): Promise<Verdict | null> => {
    const peer = await KafkaClient.connect(client.connectOptions, [address], PROBE_MS);
    try {
      const isBetter = rankOf(peer) > rankOf(client);
      if (!isBetter && (rankOf(peer) < rankOf(client) || unlisted.includes(address))) return { kind: "current" };
      const reported = await peer.metadata(isBetter ? [] : topics);
      // Through a tunnel, an advertised address such as localhost:9092 may reach another cluster. The broker that was
      // meant has then not responded.
      if (reported.clusterId !== own.clusterId) return null;
      if (isBetter) return { kind: "outdated", better: address, why: isolated };
      const difference = differenceOf(cached, reported);
      if (difference === null) return { kind: "current" };
      return { kind: "outdated", better: address, why: `unlike ${where}, ${addressText(address)} ${difference}` };
    } finally {
      peer.close();
    }
  };
  const probes = [...listed, ...unlisted].map((address) => nullOnError(probe(address)));
  const all = Promise.all(probes);
  // A frozen broker must not delay the switch.
  const firstOutdated = probes.map((one) => one.then((verdict) => (verdict?.kind === "outdated" ? [verdict] : all)));
  const verdicts = await Promise.race([all, ...firstOutdated]);
  const outdated = verdicts.find((verdict) => verdict?.kind === "outdated");
  if (outdated) return outdated;
  const silent = listed.filter((_, i) => verdicts[i] === null).map(({ nodeId }) => nodeId);
  if (!isUnconfirmed || silent.length === 0) return { kind: "current" };
  return { kind: "unverified", why: `${isolated}, and ${named("broker", silent)} did not respond` };
}
