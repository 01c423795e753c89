/**
 * Tracks all partition logs on all disks. A batch counts as committed once it is below the high watermark in a leader's
 * log.
 */
import { JOURNAL_HALVES } from "../../../broker/log/files/file-names.js";
import type { Uuid } from "../../../platform/base/branded-id-types.js";
import { MOVING_IN, MOVING_OUT } from "../../../broker/log/move/move-names.js";
import { getOrInsert } from "../map-helpers.js";
import type { FileContent } from "../../sim-host/file-content.js";
import type { MachineDisk } from "../../sim-host/machine-disk.js";
import type { DamagedReplicas, ReplicaDamage } from "./damaged-replicas.js";
import { isJournal, JournalProbe } from "./journal-probe.js";
import { LogEvents, LogReplica } from "./replica-segments-probe.js";
import { type BatchFact, PartitionBatches } from "./partition-batches.js";
import { EventListeners } from "./event-listeners.js";

const PARTITION_METADATA = "/partition.metadata";

interface NodeLogs {
  readonly disk: MachineDisk;
  readonly roots: readonly string[];
  /** The log directories that the running broker has taken offline. */
  readonly offline: () => readonly string[];
  /** The replicas by partition directory. */
  readonly replicas: Map<string, LogReplica>;
  readonly journals: JournalProbe;
}

export class LogProbe extends LogEvents {
  /** By topic id and partition. */
  readonly partitions = new Map<string, PartitionBatches>();
  readonly #nodes = new Map<number, NodeLogs>();
  readonly tracked = new Map<FileContent, LogReplica>();

  readonly onCommitted = new EventListeners<{ readonly partition: PartitionBatches; readonly fact: BatchFact }>();
  /** A leader's high watermark is beyond the end of its log. */
  readonly onMissing = new EventListeners<{ readonly replica: LogReplica; readonly highWatermark: number }>();
  /** After a power loss, a segment lacks bytes that a journal has. */
  readonly onOnlyInJournal = new EventListeners<FileContent>();
  /** The volume of a replica was replaced by an empty one. */
  readonly onLost = new EventListeners<LogReplica>();

  /**
   * @param isCompacted whether a topic is compacted; called when its first replica is found
   * @param topicIdOf looks up a topic's id in the committed metadata
   */
  constructor(
    readonly isCompacted: (topic: string) => boolean = () => false,
    readonly topicIdOf: (topic: string) => Uuid | undefined = () => undefined,
  ) {
    super();
  }

  addNode(id: number, disk: MachineDisk, roots: readonly string[], offline: NodeLogs["offline"]): void {
    const fileOf = (segment: FileContent) => this.tracked.get(segment)?.fileOf(segment);
    const journals = new JournalProbe(disk, {
      journaled: (segment, redo) => {
        if (segment.peek().length < redo.position + redo.bytes.length) this.onOnlyInJournal.emit(segment);
        fileOf(segment)?.journaled(redo);
      },
      unjournaled: (segment) => fileOf(segment)?.unjournaled(),
    });
    this.#nodes.set(id, { disk, roots, offline, replicas: new Map(), journals });
  }

  journalsOf(node: number): JournalProbe | undefined {
    return this.#nodes.get(node)?.journals;
  }

  replicasOf(node: number): IterableIterator<LogReplica> {
    return (this.#nodes.get(node)?.replicas ?? new Map<string, LogReplica>()).values();
  }

  /**
   * Returns the node's authoritative copy of a partition. There may be two copies during a move between log
   * directories, or if one was left on a failed disk.
   */
  replica(node: number, topic: string, partition: number): LogReplica | null {
    const of = this.#nodes.get(node);
    let best: LogReplica | null = null;
    for (const root of of?.roots ?? []) {
      const found = of?.replicas.get(`${root}/${topic}-${partition}`);
      if (of !== undefined && found !== undefined && (best === null || this.#outranks(of, found, best))) best = found;
    }
    return best;
  }

  /** Like `replica`, but also returns null if the replica belongs to a different topic with the same name. */
  replicaOf(node: number, facts: PartitionBatches): LogReplica | null {
    const found = this.replica(node, facts.topic, facts.partition);
    return found !== null && found.facts === facts ? found : null;
  }

  partition(topicId: string, topic: string, partition: number): PartitionBatches {
    return getOrInsert(
      this.partitions,
      `${topicId}/${partition}`,
      // The cast is safe, because the id comes from the metadata or from partition.metadata.
      () => new PartitionBatches(topicId as Uuid, topic, partition, this.isCompacted(topic)),
    );
  }

  /** Handles a changed directory entry in one of the node's log directories. */
  named(node: number, path: string): void {
    const of = this.#nodes.get(node);
    const root = of?.roots.find((one) => path.startsWith(`${one}/`));
    if (of === undefined || root === undefined) return;
    if (isJournal(path)) return of.journals.drop(path);
    const rest = path.slice(root.length + 1);
    const slash = rest.indexOf("/");
    const directory = `${root}/${slash < 0 ? rest : rest.slice(0, slash)}`;
    const known = of.replicas.get(directory);
    if (known === undefined) return this.#find(node, directory);
    // Other files are not read.
    if (slash >= 0 && !/\.log(\.|$)/.test(path) && !path.endsWith(PARTITION_METADATA)) return;
    if (
      of.disk.tree.find(directory)?.kind === "directory" &&
      (slash >= 0 || this.#topicIdIn(of.disk, directory) === known.facts.topicId)
    )
      return known.named();
    this.#forget(known);
    of.replicas.delete(directory);
    this.#find(node, directory);
  }

  namesSynced(node: number): void {
    for (const replica of this.replicasOf(node)) replica.namesSynced();
  }

  /** Rereads a node's logs from disk. @param volume the mount point to reread; all volumes by default */
  reread(node: number, volume = ""): void {
    const of = this.#nodes.get(node);
    if (of === undefined) return;
    const before = this.#on(node, volume);
    for (const replica of before) {
      this.#forget(replica);
      of.replicas.delete(replica.directory);
    }
    for (const path of of.roots.filter((one) => `${one}/`.startsWith(`${volume}/`))) {
      for (const name of JOURNAL_HALVES) of.journals.drop(`${path}/${name}`);
      for (const name of JOURNAL_HALVES) of.journals.read(`${path}/${name}`);
      const root = of.disk.tree.find(path);
      if (root?.kind !== "directory") continue;
      for (const name of [...root.entries.keys()].sort()) this.#find(node, `${path}/${name}`);
    }
    for (const { directory, facts, durableEnd, unsyncedFrom } of before) {
      const now = of.replicas.get(directory);
      if (now?.facts === facts) now.unsyncedFrom = Math.min(durableEnd, unsyncedFrom);
    }
  }

  /** Follows the damage that faults do to single files. Call it before the nodes start. */
  watchDamage(damaged: DamagedReplicas): void {
    this.damaged = damaged;
    damaged.onChanged.on((damage) => this.#rereadReplica(damage));
    damaged.onJournalDamaged.on((node) => this.reread(node));
  }

  #rereadReplica({ node, topicId, partition }: ReplicaDamage): void {
    for (const replica of [...this.replicasOf(node)]) {
      const { facts, directory, unsyncedFrom } = replica;
      if (facts.topicId !== topicId || facts.partition !== partition) continue;
      this.#forget(replica);
      this.#find(node, directory);
      const now = this.#nodes.get(node)?.replicas.get(directory);
      if (now !== undefined) now.unsyncedFrom = unsyncedFrom;
    }
  }

  /** Reports the replicas on a volume as lost, after it was replaced with an empty volume. */
  lose(node: number, volume: string): void {
    for (const replica of this.#on(node, volume)) this.onLost.emit(replica);
  }

  #on(node: number, volume: string): readonly LogReplica[] {
    return [...this.replicasOf(node)].filter(({ directory }) => directory.startsWith(`${volume}/`));
  }

  /** Records a leader's high watermark, and marks the batches below it as committed. */
  marked(replica: LogReplica, highWatermark: number): void {
    const { facts } = replica;
    if (highWatermark <= facts.committedEnd) return;
    const from = facts.committedEnd;
    const batches = withDestroyed(replica, from, highWatermark);
    if (Math.max(replica.end, (batches.at(-1)?.last ?? -1) + 1) < highWatermark)
      return this.onMissing.emit({ replica, highWatermark });
    facts.committedEnd = highWatermark;
    for (const fact of batches) {
      facts.committed.push(fact);
      this.onCommitted.emit({ partition: facts, fact });
    }
  }

  /** Whether the broker would prefer the copy `one` to `other`. If both are usable, it keeps the newer copy. */
  #outranks(of: NodeLogs, one: LogReplica, other: LogReplica): boolean {
    const epochOf = ({ lastWritten }: LogReplica) => lastWritten?.epoch ?? -1;
    return (this.#rank(of, other) - this.#rank(of, one) || epochOf(one) - epochOf(other) || one.end - other.end) > 0;
  }

  /**
   * Ranks a copy of a partition; the lowest rank wins. An offline log directory stays offline until the next start,
   * even if its disk recovers.
   */
  #rank({ disk, offline }: NodeLogs, { directory, facts }: LogReplica): number {
    const marker = [MOVING_OUT, MOVING_IN].findIndex((name) => disk.tree.find(`${directory}/${name}`) !== null);
    const isOut = disk.volume(directory).failed || offline().some((root) => directory.startsWith(`${root}/`));
    return (facts.topicId === this.topicIdOf(facts.topic) ? 0 : 8) + 2 * marker + Number(isOut);
  }

  #find(node: number, directory: string): void {
    const of = this.#nodes.get(node);
    if (of === undefined) return;
    const named = /^(.+)-(\d+)$/.exec(directory.slice(directory.lastIndexOf("/") + 1));
    const topicId = named === null ? null : this.#topicIdIn(of.disk, directory);
    if (named === null || topicId === null) return;
    const facts = this.partition(topicId, named[1] ?? "", Number(named[2]));
    of.replicas.set(directory, new LogReplica(node, directory, facts, of.disk, this.tracked, this, of.journals));
  }

  #topicIdIn(disk: MachineDisk, directory: string): string | null {
    const node = disk.tree.find(directory);
    const file = node?.kind === "directory" ? node.entries.get("partition.metadata") : undefined;
    if (file?.kind !== "file") return null;
    return /^topic_id: (\S+)$/m.exec(file.peek().toString("latin1"))?.[1] ?? null;
  }

  #forget(replica: LogReplica): void {
    for (const [file, owner] of this.tracked) if (owner === replica) this.tracked.delete(file);
  }
}

/** A replica's batches from `from` to below `end`, including those destroyed before they were committed. */
function withDestroyed(replica: LogReplica, from: number, end: number): readonly BatchFact[] {
  const batches = [...replica.from(from, end)];
  for (const { base, last, epoch } of replica.damage?.batches.toReversed() ?? []) {
    const fact = base >= from && base < end ? replica.facts.of(base, epoch) : null;
    if (fact !== null && batches.every((one) => one.last < base || one.base > last)) batches.push(fact);
  }
  batches.sort((a, b) => a.base - b.base);
  return batches.flatMap((fact, i) => [...hiddenBefore(replica, (batches[i - 1]?.last ?? from - 1) + 1, fact), fact]);
}

/**
 * The probe stops reading a segment at a flipped bit that the broker has not noticed yet. A log that has `next` also
 * has the earlier batches of that epoch, which the probe may know from a follower.
 */
function* hiddenBefore({ facts }: LogReplica, from: number, next: BatchFact): Iterable<BatchFact> {
  for (let base = from; base < next.base; base++) {
    const fact = facts.of(base, next.epoch);
    if (fact !== null) yield fact;
  }
}
