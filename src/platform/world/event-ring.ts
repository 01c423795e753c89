/**
 * In-memory ring buffers of a broker's or controller's recent events, for `kontiki explain` and the console. They are
 * independent of the log level, and need no timer. Each kind of event has its own ring, so that a flood of effects
 * cannot evict its cause. Simultaneous identical events for many partitions share one entry.
 */
import type { NodeFacts, PartitionFacts } from "../base/cluster-event-types.js";
import type { Clock } from "./clock.js";

/** The limits per event kind. */
export const RING_LIMITS = {
  nodeEntries: 200,
  latestEntries: 10,
  partitionEntries: 5_000,
  partitions: 200_000,
} as const;
/** Events within this interval count as simultaneous. */
const AT_ONCE_MS = 100;
/** The partition number for events that concern a whole topic. */
export const WHOLE_TOPIC = -1;

/**
 * The metadata batch from which an event was derived. Every controller applies it, but only the controller that wrote
 * it knows all causes.
 */
export interface Batch {
  readonly position: number;
  readonly isOwn: boolean;
}

interface Entry {
  readonly atMs: number;
  /** A sequence number across all event kinds. */
  readonly order: number;
  readonly batch: Batch | null;
}

export interface NodeEntry extends Entry {
  readonly facts: NodeFacts;
  /** Null: this node. */
  readonly node: number | null;
}

/** The partitions of `topics[i]` begin at `starts[i]`. An array for each topic would take several times the memory. */
export interface PartitionEntry extends Entry {
  readonly facts: PartitionFacts;
  readonly topics: string[];
  readonly starts: number[];
  readonly partitions: number[];
}

interface PartitionRing {
  readonly entries: PartitionEntry[];
  partitions: number;
  /** The newest entries, to which partitions can still be added, keyed by their facts. */
  readonly open: Map<string, PartitionEntry>;
}

export class EventRing {
  readonly #ofNodes = new Map<string, NodeEntry[]>();
  readonly #ofPartitions = new Map<string, PartitionRing>();
  readonly #latestOfTopics = new Map<string, PartitionEntry>();
  #order = 0;

  constructor(readonly clock: Pick<Clock, "wallMs">) {}

  /** @param node the node that the event concerns, or null for this node */
  note(facts: NodeFacts, node: number | null = null, batch: Batch | null = null): void {
    const entries = this.#ofNodes.get(facts.kind) ?? [];
    this.#ofNodes.set(facts.kind, entries);
    entries.push({ atMs: this.clock.wallMs(), order: this.#order++, batch, facts, node });
    if (entries.length > RING_LIMITS.nodeEntries) entries.shift();
  }

  /** Replaces an equal entry. Events that clients can repeat would otherwise displace all others from a response. */
  noteLatest(facts: NodeFacts): void {
    const key = Object.values(facts).join(" ");
    const others = this.#ofNodes.get(facts.kind)?.filter((one) => Object.values(one.facts).join(" ") !== key) ?? [];
    this.#ofNodes.set(facts.kind, others.slice(1 - RING_LIMITS.latestEntries));
    this.note(facts);
  }

  /** Keeps one entry per topic, so that frequent changes of one topic cannot evict those of others. */
  noteLatestOfTopic(topic: string, facts: PartitionFacts): void {
    const [latest, atMs, order] = [this.#latestOfTopics, this.clock.wallMs(), this.#order++];
    latest.delete(topic);
    latest.set(topic, { atMs, order, batch: null, facts, topics: [topic], starts: [0], partitions: [WHOLE_TOPIC] });
    const [oldest = topic] = latest.keys();
    if (latest.size > RING_LIMITS.partitionEntries) latest.delete(oldest);
  }

  notePartition(
    { topic, partition }: { readonly topic: string; readonly partition: number },
    facts: PartitionFacts,
    batch: Batch | null = null,
  ): void {
    const ring = this.#ringOf(facts.kind);
    this.#closeEarlierEntries(ring, batch);
    const key = Object.values(facts).join(" ");
    const open = ring.open.get(key);
    if (open === undefined) {
      // Most entries never get a second partition, and a push to an empty array would allocate 17 elements.
      const [atMs, order] = [this.clock.wallMs(), this.#order++];
      const entry = { atMs, order, batch, facts, topics: [topic], starts: [0], partitions: [partition] };
      ring.entries.push(entry);
      ring.open.set(key, entry);
    } else addPartition(open, topic, partition);
    ring.partitions++;
    while (ring.entries.length > RING_LIMITS.partitionEntries || ring.partitions > RING_LIMITS.partitions) {
      const oldest = ring.entries.shift();
      ring.partitions -= oldest?.partitions.length ?? 0;
      if (ring.entries.length < ring.open.size) ring.open.clear(); // the evicted entry was still open
    }
  }

  /** Oldest first. */
  nodeEntries(): readonly NodeEntry[] {
    return [...this.#ofNodes.values()].flat().sort(byOrder);
  }

  /** Oldest first. */
  partitionEntries(): readonly PartitionEntry[] {
    return [...this.#ofPartitions.values()]
      .flatMap(({ entries }) => entries)
      .concat([...this.#latestOfTopics.values()])
      .sort(byOrder);
  }

  #ringOf(kind: string): PartitionRing {
    let ring = this.#ofPartitions.get(kind);
    if (ring === undefined) this.#ofPartitions.set(kind, (ring = { entries: [], partitions: 0, open: new Map() }));
    return ring;
  }

  #closeEarlierEntries({ entries, open }: PartitionRing, batch: Batch | null): void {
    const first = entries[entries.length - open.size];
    const isSameMoment =
      first?.batch === batch && (batch !== null || Math.abs(this.clock.wallMs() - first.atMs) < AT_ONCE_MS);
    if (!isSameMoment && open.size > 0) open.clear();
  }
}

function addPartition({ topics, starts, partitions }: PartitionEntry, topic: string, partition: number): void {
  if (topics.at(-1) !== topic) {
    topics.push(topic);
    starts.push(partitions.length);
  }
  partitions.push(partition);
}

function byOrder(a: Entry, b: Entry): number {
  return a.order - b.order;
}
