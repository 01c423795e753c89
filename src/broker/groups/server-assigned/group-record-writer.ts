/**
 * Appends the records of consumer, share and streams groups immediately, so that the next decision sees them. A
 * response is sent once all records that it depends on are committed.
 */
import type { ErrorName } from "../../../protocol/wire/errors.js";
import { PendingReplies, type Reply } from "../../shards/pending-replies.js";
import type { CoordinatorRecord } from "../../shards/coordinator-shard.js";
import { groupError } from "../classic/sync.js";
import type { GroupEntry, GroupStore } from "../group-store.js";
import { isVacant, tombstonesOf } from "../any-group-type-helpers.js";
import type { Charged } from "../member.js";
import type { UndoableChanges } from "./undoable-changes.js";
import type { KeyedChange } from "./group-type-interface.js";
import type { ModernGroup } from "./group-type-registry.js";

/** The maximum size of one append, which is below the batch limit. A large group's assignment needs several appends. */
const APPEND_BYTES = 500_000;
const RECORD_OVERHEAD_BYTES = 32;

export interface Appended {
  /** The error for the client if the log rejected a batch. Later records were not written. */
  readonly rejection: ErrorName | null;
  /** The number of records that were appended. */
  readonly appended: number;
}

export class GroupRecordWriter {
  readonly #replies = new PendingReplies();

  constructor(readonly store: GroupStore) {}

  get waiters(): number {
    return this.#replies.size;
  }

  /** Decides whether there is memory for the changes that a request has made. If not, it undoes them. */
  admit<Group extends ModernGroup, Change extends KeyedChange>(
    entry: GroupEntry,
    changes: UndoableChanges<Group, Change>,
    { sender }: Charged,
  ): boolean {
    if (this.store.memory.admit(entry, changes.growthBytes, sender)) return true;
    changes.undo();
    this.store.dropIfVacant(entry);
    return false;
  }

  /**
   * Appends the changes, and applies those that the log accepted. If they belong to a new group that replaces
   * `entry.group`, the old group's tombstones are written first.
   * @returns the error for the client if the log rejected any records
   */
  write<Group extends ModernGroup, Change extends KeyedChange>(
    entry: GroupEntry,
    changes: UndoableChanges<Group, Change>,
  ): ErrorName | null {
    if (changes.size === 0) return null;
    const { kind, group } = changes;
    const made = changes.undo();
    const replaced = entry.group === group || isVacant(entry.group) ? [] : tombstonesOf(entry.group);
    const { rejection, appended } = this.append(entry, [
      ...replaced,
      ...made.map((one) => kind.recordOf(group.id, one)),
    ]);
    const taken = made.slice(0, Math.max(0, appended - replaced.length));
    for (const one of taken) kind.replay(group, one);
    if (taken.length > 0) entry.group = group;
    this.store.dropIfVacant(entry);
    return rejection;
  }

  /** Appends the records, in several batches if necessary. The caller applies their changes. */
  append(entry: GroupEntry, records: readonly CoordinatorRecord[]): Appended {
    const done = { rejection: null as ErrorName | null, appended: 0 };
    for (const piece of cut(records)) {
      this.store.writeGroup(entry, piece, (written) => {
        if (written.outcome === "appended") done.appended += piece.length;
        else if (written.outcome === "refused") done.rejection = groupError(written.error);
      });
      this.store.log.flush();
      if (done.rejection !== null) break;
    }
    return done;
  }

  /** Replies once all records of the group are committed: a new coordinator must not know less than a member does. */
  whenCommitted(entry: GroupEntry, respond: Reply): void {
    const reply = this.#replies.ofWrite((rejection) => respond(rejection && groupError(rejection)));
    this.store.log.whenCommitted(entry.end, reply);
  }

  close(): void {
    this.#replies.close();
  }
}

export function fitsOneAppend(records: readonly CoordinatorRecord[]): boolean {
  return cut(records).length <= 1;
}

function cut(records: readonly CoordinatorRecord[]): readonly (readonly CoordinatorRecord[])[] {
  const pieces: CoordinatorRecord[][] = [];
  let bytes = Infinity;
  for (const record of records) {
    const more = record.key.length + (record.value?.length ?? 0) + RECORD_OVERHEAD_BYTES;
    if (bytes + more > APPEND_BYTES) {
      pieces.push([]);
      bytes = 0;
    }
    pieces.at(-1)?.push(record);
    bytes += more;
  }
  return pieces;
}
