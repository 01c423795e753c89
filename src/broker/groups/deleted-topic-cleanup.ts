/**
 * Deletes the offsets of deleted topics, so that a new topic with the same name does not inherit them. A sweep visits
 * the groups in slices. Older records may have no topic id, so a group whose offsets are read or committed before
 * the sweep reaches it has to catch up first.
 */
import type { Uuid } from "../../platform/base/branded-id-types.js";
import { TOMBSTONE_STEPS, type GroupEntry, type GroupStore } from "./group-store.js";
import { committed, partitionsOf, topicsOf, type TopicPartition } from "./offsets.js";
import type { ShareGroups } from "./share/share-groups.js";

export class DeletedTopicCleanup {
  /** Deletions that some group may not have seen, by topic name. They are numbered by `GroupStore.topicDeletions`. */
  readonly #pending = new Map<string, readonly { readonly id: Uuid; readonly number: number }[]>();
  #isSweeping = false;

  constructor(
    private readonly store: GroupStore,
    private readonly share: ShareGroups,
  ) {}

  add(deleted: ReadonlyMap<Uuid, string>): void {
    const number = ++this.store.topicDeletions;
    for (const [id, name] of deleted) this.#pending.set(name, [...(this.#pending.get(name) ?? []), { id, number }]);
    this.sweep();
  }

  /** Starts a sweep if one is needed and the shard is loaded. */
  sweep(): void {
    if (this.#isSweeping || this.#pending.size === 0 || !this.store.isOpen) return;
    this.#isSweeping = true;
    this.store.world.own(this.#sweep(), "deleting the offsets of deleted topics");
  }

  catchUp(groupId: string): void {
    const entry = this.#pending.size === 0 ? null : this.store.find(groupId);
    if (entry === null) return;
    this.#visit(entry);
    if (entry.queuedGroup > 0) this.store.log.flush();
  }

  async #sweep(): Promise<void> {
    const { store } = this;
    const slice = store.world.slices.task("offsets of deleted topics");
    while (this.#pending.size > 0) {
      const swept = store.topicDeletions;
      if (store.groups.size > 0 && slice.isOver()) await slice.next(); // All shards start sweeping together.
      for (const entry of store.groups.values()) {
        if (!store.log.leading) return;
        if (slice.isOver(this.#visit(entry))) await slice.next();
      }
      for (const [name, deletions] of this.#pending) {
        const left = deletions.filter(({ number }) => number > swept);
        if (left.length === 0) this.#pending.delete(name);
        else this.#pending.set(name, left);
      }
    }
    this.#isSweeping = false;
  }

  /** Applies pending topic deletions to a group. @returns the work done, in time-slicing steps */
  #visit(entry: GroupEntry): number {
    const { book, topicDeletions: seen } = entry;
    if (seen === this.store.topicDeletions) return 1;
    entry.topicDeletions = this.store.topicDeletions;
    this.share.forgetDeletedTopics(entry);
    const gone: TopicPartition[] = [];
    for (const topic of topicsOf(book)) {
      const unseen = this.#pending.get(topic)?.filter(({ number }) => number > seen) ?? [];
      if (unseen.length === 0) continue;
      for (const partition of partitionsOf(book, topic)) {
        const topicId = committed(book, topic, partition)?.topicId ?? null;
        if (topicId === null || unseen.some(({ id }) => id === topicId)) gone.push({ topic, partition });
      }
    }
    this.store.writeTombstones(entry, gone, false, () => undefined);
    return 1 + book.topics.size + gone.length * TOMBSTONE_STEPS;
  }
}
