/**
 * Keeps a replica out of elections while an unidentified copy (unidentified-copies.ts) may have records that its log
 * lacks. An election waits for it as for a replica that is down, so that the operator can restore the copy.
 */
import type { PartitionImage } from "../../../controller/metadata/image-interfaces.js";
import type { World } from "../../../platform/world/world.js";
import { isStray, PARTITION_METADATA, partitionDirName } from "../../log/files/file-names.js";
import type { LocalReplicas } from "../local-replicas.js";
import type { ReplicaManagerParts } from "../replica-manager-dependencies.js";
import { keyOf, type Replica } from "../replica.js";
import { mustAwaitCopy } from "./offline-replicas.js";
import type { CopyName } from "./unidentified-copies.js";

type Copy = CopyName & { readonly path: string };

export class WithheldReplicas {
  readonly #withheld = new Set<string>();
  /** Replicas whose log has all committed records of its copies, although it is not eligible yet. */
  readonly #ahead = new Set<string>();
  #pending: Promise<unknown> | null = null;

  constructor(
    readonly world: World,
    readonly parts: Pick<ReplicaManagerParts, "coordination" | "nodeId">,
    readonly replicas: LocalReplicas,
    readonly assignments: { consider(partition: PartitionImage): void; release(replica: Replica): void },
  ) {}

  /** Whether the replica must not report its log end. */
  has(p: PartitionImage): boolean {
    if (this.#copyOf(p) === null) return false;
    return mustAwaitCopy(p, this.parts.nodeId) && !this.#ahead.has(keyOf(p.topicId, p.index));
  }

  /** Called for each metadata update of the partition. @returns whether the replica may take a role */
  admits(key: string, p: PartitionImage): boolean {
    const copy = this.#copyOf(p);
    if (copy === null) return true;
    if (!this.has(p)) {
      if (p.leader !== null) this.forget(key);
      else this.#withheld.delete(key);
      if (!p.isr.includes(this.parts.nodeId) && !p.elr.includes(this.parts.nodeId)) return true;
      this.#own(this.replicas.withoutId.copies.retire(copy), "retiring a copy without a topic id");
      return true;
    }
    if (this.#withheld.has(key)) return false;
    this.#withheld.add(key);
    const replica = this.replicas.get(key);
    if (replica !== undefined) this.assignments.release(replica);
    this.#own(this.#compare(key, copy), "comparing a log with a copy without a topic id");
    return false;
  }

  forget(key: string): void {
    this.#withheld.delete(key);
    this.#ahead.delete(key);
  }

  async close(): Promise<void> {
    await this.#pending;
  }

  #own(work: Promise<void>, what: string): void {
    this.#pending = Promise.all([this.#pending, work]);
    this.world.own(this.#pending, what);
  }

  #copyOf({ topicId, index: partition }: PartitionImage): Copy | null {
    const { copies } = this.replicas.withoutId;
    const topic = copies.isEmpty ? undefined : this.parts.coordination.image.topicById(topicId)?.name;
    const path = topic === undefined ? null : copies.pathOf({ topic, topicId, partition });
    return topic === undefined || path === null ? null : { topic, topicId, partition, path };
  }

  /** Both remedies discard the new log, so they are advised only if a copy may have more records. */
  async #compare(key: string, copy: Copy): Promise<void> {
    const log = this.replicas.logOf(key)?.intact; // a torn write may yet be truncated
    const isAhead = log !== undefined && log.end > 0 && (await this.replicas.withoutId.copies.areBehind(copy, log));
    if (!this.#withheld.has(key)) return;
    if (!isAhead) return this.#advise(copy);
    this.#ahead.add(key);
    const p = this.parts.coordination.image.topicById(copy.topicId)?.partition(copy.partition) ?? null;
    if (p !== null) this.assignments.consider(p);
  }

  #advise({ topic, partition, topicId, path }: Copy): void {
    const name = partitionDirName(topic, partition);
    const isInPlace = this.replicas.withoutId.pathWithRecords(name) !== null;
    const where = isInPlace || isStray(path) ? path : `the -stray copy of ${path}`;
    const rename = isInPlace ? "" : `move ${name} out of the log directory, put the copy in its place, `;
    this.world.logger.error(
      { topic, partition },
      `${where} has no valid topic id, but may have records that the other replicas lack: this replica is offline while the partition has no leader. If no other replica leads, and the directory is not left over from a deleted topic with the same name, stop this node, ${rename}write the two lines "version: 0" and "topic_id: ${topicId}" to its ${PARTITION_METADATA}, and start the node. To continue without this replica's records instead, run "kontiki topics give-up ${topic}:${partition}"`,
    );
  }
}
