/**
 * What the rules decide for one event of a group. Rules build on their own changes, so each is applied as it is made; `GroupWriter.write` undoes them all, and replays
 * those whose records the log has taken.
 */
import type { KeyedChange, ModernKind } from "./kind.js";

export class Changes<Group, Change extends KeyedChange> {
  /** By what they change: each becomes one record, even if the value has changed several times. */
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

  /** Leaves the group as it was before. @returns the changes, in the order of their records */
  undo(): readonly Change[] {
    const made = [...this.#made.values()];
    this.#made.clear();
    for (const { undo } of made.toReversed()) this.kind.replay(this.group, undo);
    return made.map(({ change }) => change);
  }
}

/** For `replay`: sets a value, or deletes it. @returns the one before */
export function put<Value>(map: Map<string, Value>, id: string, value: Value | null): Value | null {
  const before = map.get(id) ?? null;
  if (value === null) map.delete(id);
  else map.set(id, value);
  return before;
}
