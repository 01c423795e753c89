import { assert } from "../../platform/base/assert.js";
import type { Uuid } from "../../platform/base/branded-id-types.js";

/** Maps directory ids to small integers, shared by all partitions of an image. Adding ids creates an extended copy. */
export class DirectoryTable {
  readonly #numbers: ReadonlyMap<Uuid, number>;

  constructor(readonly ids: readonly Uuid[]) {
    this.#numbers = new Map(ids.map((id, i) => [id, i]));
  }

  with(ids: readonly Uuid[]): DirectoryTable {
    const fresh = [...new Set(ids)].filter((id) => !this.#numbers.has(id));
    return fresh.length === 0 ? this : new DirectoryTable([...this.ids, ...fresh]);
  }

  number(id: Uuid): number {
    const found = this.#numbers.get(id);
    assert(found !== undefined, "a row's directories are entered in the table before the row");
    return found;
  }

  id(number: number): Uuid {
    const found = this.ids[number];
    assert(found !== undefined, "a row names directories of its own image's table");
    return found;
  }
}
