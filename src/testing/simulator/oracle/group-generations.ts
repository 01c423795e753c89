/**
 * The generations of each group, each with the time at which a member first got its assignment, and whether the group
 * may have been deleted. An empty group is deleted once it has no offsets or these have expired; a new group with its
 * name starts from the first generation.
 */
import { getOrInsert } from "../map-helpers.js";
import type { Entry } from "./client-operation-history.js";
import type { Allowances } from "./rule-interface.js";

interface Group {
  /** In ascending order. */
  generations: { readonly generation: number; readonly atMs: number }[];
  /** How many times the group has been deleted and recreated. */
  life: number;
  /** The last time at which the group certainly had a member. */
  aliveMs: number;
  /** Whether the group has committed offsets, unless they have expired. */
  holds: boolean;
}

export class GroupGenerations {
  readonly #groups = new Map<string, Group>();

  constructor(readonly allowances: Pick<Allowances, "offsetsExpireMs">) {}

  /** Called with each entry, after the rule has checked it. */
  note(entry: Entry): void {
    if (entry.f === "assigned") {
      const { member, generation, joinedMs, invokedMs } = entry.assigned;
      const group = this.#group(member.group);
      const newest = group.generations.at(-1);
      if (newest === undefined || generation > newest.generation)
        group.generations.push({ generation, atMs: entry.atMs });
      else if (joinedMs > newest.atMs && this.mayBeDeleted(member.group, entry.atMs)) {
        group.generations = [{ generation, atMs: entry.atMs }];
        group.life++;
        group.holds = false;
      }
      this.#lived(group, invokedMs, entry.atMs);
    } else if (entry.f === "commit" && entry.type === "ok") {
      const group = this.#group(entry.commit.member.group);
      this.#lived(group, entry.commit.invokedMs, entry.atMs);
      group.holds = true;
    }
  }

  /** The newest generation that had started before `beforeMs`, or -1 if there is none. */
  newest(group: string, beforeMs: number): number {
    return this.#groups.get(group)?.generations.findLast((one) => one.atMs < beforeMs)?.generation ?? -1;
  }

  /** Changes when a group was deleted and created again. */
  life(group: string): number {
    return this.#groups.get(group)?.life ?? 0;
  }

  /** The earliest time at which the group's offsets may have expired. */
  expiresMs(group: string): number {
    return this.allowances.offsetsExpireMs(this.#groups.get(group)?.aliveMs ?? 0);
  }

  mayBeDeleted(group: string, atMs: number): boolean {
    return this.#groups.get(group)?.holds !== true || this.expiresMs(group) <= atMs;
  }

  #lived(group: Group, sinceMs: number, atMs: number): void {
    if (this.allowances.offsetsExpireMs(group.aliveMs) <= atMs) group.holds = false;
    group.aliveMs = Math.max(group.aliveMs, sinceMs);
  }

  #group(name: string): Group {
    return getOrInsert(this.#groups, name, () => ({ generations: [], life: 0, aliveMs: 0, holds: false }));
  }
}
