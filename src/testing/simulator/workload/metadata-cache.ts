/**
 * The cluster as one client knows it: brokers, leaders with their epochs, and one connection to each broker for each
 * purpose.
 */
import { NO_UUID } from "../../../platform/base/branded-id-types.js";
import { ClusterMetadata, type PartitionLeader } from "../../../client/connection/cluster-metadata.js";
import { MetadataRequest, MetadataResponse } from "../../../protocol/wire/messages/03-metadata.js";
import type { Partition } from "../oracle/client-operation-types.js";
import type { ClientProcess } from "./client-context.js";
import { BrokerLink } from "./broker-link.js";

const DIAL_MS = 3_000;
const METADATA_MS = 5_000;
const REFRESH_MIN_MS = 60;

export class MetadataCache {
  readonly metadata = new ClusterMetadata();
  readonly #links = new Map<string, Promise<BrokerLink | null>>();
  readonly #open = new Set<BrokerLink>();
  /** Like a real client, a refresh avoids the nodes that have just timed out. */
  readonly #timedOut = new Set<number>();
  #refreshing: Promise<void> | null = null;
  #refreshedMs = -Infinity;
  /** Called when leaders may have changed. */
  onChange: () => void = () => undefined;

  /** @param wanted the topics whose leaders are tracked */
  constructor(
    readonly body: ClientProcess,
    readonly wanted: readonly string[] = [],
  ) {}

  partitions(topic: string): readonly Partition[] {
    const { observed } = this.body.context.oracle;
    const known = this.metadata.topic(topic);
    return known?.partitions.map(({ index }) => observed.partition(topic, known.id, index)) ?? [];
  }

  /** Returns the partition's leader, or null if it is unknown. */
  leader({ topic, topicId, index }: Partition): PartitionLeader | null {
    return this.metadata.topic(topic)?.id === topicId ? this.metadata.leader(topic, index) : null;
  }

  get knows(): boolean {
    return this.wanted.every((topic) => this.metadata.topic(topic) !== null);
  }

  /** Refreshes the metadata until all wanted topics are known. */
  async learn(): Promise<void> {
    while (!this.knows) {
      await this.body.world.clock.sleep(this.body.draws.between(100, 400));
      await this.refresh();
    }
  }

  /** Refreshes the metadata. Refreshes are rate-limited, and concurrent callers share one request. */
  refresh(): Promise<void> {
    this.#refreshing ??= this.#refresh().finally(() => {
      this.#refreshing = null;
    });
    return this.#refreshing;
  }

  /** Returns a connection to a random broker, or null if that broker is unreachable. */
  async any(purpose = "main"): Promise<BrokerLink | null> {
    const { draws, context } = this.body;
    const { brokers } = this.metadata;
    const nodes = brokers.size > 0 && !draws.chance(0.1) ? [...brokers.keys()].sort((a, b) => a - b) : context.nodes;
    return this.live(draws.pick(nodes), purpose);
  }

  link(node: number, purpose = "main"): Promise<BrokerLink | null> {
    const key = `${purpose} ${node}`;
    const known = this.#links.get(key);
    if (known !== undefined) return known;
    const opening = this.#dial(node).then((link) => {
      if (link === null) this.#links.delete(key);
      else this.#open.add(link);
      return link;
    });
    this.#links.set(key, opening);
    return opening;
  }

  /** Reconnects if the connection has ended. */
  async live(node: number, purpose = "main"): Promise<BrokerLink | null> {
    const link = await this.link(node, purpose);
    if (link === null || link.isOpen) return link;
    this.#open.delete(link);
    this.#links.delete(`${purpose} ${node}`);
    return this.link(node, purpose);
  }

  close(): void {
    for (const link of this.#open) link.close();
    this.#open.clear();
    this.#links.clear();
  }

  async #dial(node: number): Promise<BrokerLink | null> {
    const { world, name, context } = this.body;
    const address = this.metadata.brokers.get(node) ?? context.site.bootstrap[node - 1];
    if (address === undefined) return null;
    const link = await BrokerLink.open(world, {
      ...address,
      clientId: name,
      timeoutMs: DIAL_MS,
      broker: () => `${address.host}#${context.site.starts(address.host)}`,
    });
    return typeof link === "string" ? null : link;
  }

  async #refresh(): Promise<void> {
    const { world, draws } = this.body;
    const waitMs = this.#refreshedMs + REFRESH_MIN_MS - world.clock.nowMs();
    if (waitMs > 0) await world.clock.sleep(waitMs + draws.between(0, 40));
    const { nodes } = this.body.context;
    if (this.#timedOut.size >= nodes.length) this.#timedOut.clear();
    const node = draws.pick(nodes.filter((one) => !this.#timedOut.has(one)));
    const begunMs = world.clock.nowMs();
    const link = await this.live(node);
    this.#refreshedMs = world.clock.nowMs();
    const hasFailed = link === null || (this.wanted.length > 0 && !(await this.ask(link, this.wanted)));
    if (hasFailed && world.clock.nowMs() - begunMs >= DIAL_MS) this.#timedOut.add(node);
    else this.#timedOut.clear();
  }

  /** Sends a Metadata request. @returns whether a response arrived */
  async ask(link: BrokerLink, names: readonly string[], final = false): Promise<boolean> {
    const { context, client, versions } = this.body;
    const invokedMs = context.nowMs();
    const response = await link.ask(
      MetadataRequest,
      MetadataResponse,
      versions.metadata,
      { topics: names.map((name) => ({ name, topicId: NO_UUID })), allowAutoTopicCreation: false },
      METADATA_MS,
    );
    if (!response.ok) return false;
    this.metadata.update(response.body);
    const unknown: string[] = [];
    const shown = [];
    for (const topic of response.body.topics) {
      const name = topic.name ?? "";
      if (topic.errorCode !== 0 || topic.topicId === NO_UUID) {
        unknown.push(name);
        continue;
      }
      shown.push({
        name,
        id: topic.topicId,
        partitions: topic.partitions.map((one) => ({
          index: one.partitionIndex,
          leader: one.leaderId,
          epoch: one.leaderEpoch,
        })),
      });
      this.partitions(name); // registers the partitions with the oracle
    }
    context.add({ f: "metadata", shown: { client, broker: link.broker, invokedMs, topics: shown, unknown, final } });
    this.onChange();
    return true;
  }
}
