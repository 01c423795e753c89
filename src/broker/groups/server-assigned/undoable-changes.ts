/**
 * Collects the changes that one event makes to a group. The state machine must see its own changes, so each is applied
 * immediately. `GroupRecordWriter.write` then undoes them all, and replays those whose records were appended.
 */
import type { KeyedChange, ModernKind } from "./group-type-interface.js";

export class UndoableChanges<Group, Change extends KeyedChange> {
  /** The changes by record key. Each becomes one record, even if its value changed several times. */
  readonly #made = new Map<string, { readonly change: Change; readonly undo: Change }>();
  readonly #bytesBefore: number;

  constructor(
    readonly kind: ModernKind<Group, Change>,
    readonly group: Group,
  ) {
    this.#bytesBefore = kind.bytesOf(group);
  }

  get growthBytes(): number {
    return this.kind.bytesOf(this.group) - this.#bytesBefore;
  }

  get size(): number {
    return this.#made.size;
  }

  make(change: Change): void {
    const key = change.id === undefined ? change.of : `${change.of} ${change.id}`;
    const undo = this.kind.replay(this.group, change);
    this.#made.set(key, { change, undo: this.#made.get(key)?.undo ?? undo });
  }

  /** Restores the group's previous state. @returns the changes, in record order */
  undo(): readonly Change[] {
    const made = [...this.#made.values()];
    this.#made.clear();
    for (const { undo } of made.toReversed()) this.kind.replay(this.group, undo);
    return made.map(({ change }) => change);
  }
}

/** Sets or deletes a value, for `replay`. @returns the previous value */
export function put<Value>(map: Map<string, Value>, id: string, value: Value | null): Value | null {
  const before = map.get(id) ?? null;
  if (value === null) map.delete(id);
  else map.set(id, value);
  return before;
}
