/**
 * Tracks the ids used in Confluent's schema contexts, which are not supported. Each context numbers its schemas from 1,
 * and Confluent searches all contexts for an unqualified subject. Such a request must not get an unrelated schema from
 * the default context.
 */
import { stringBytes } from "../../shards/coordinator-memory-accounting.js";

const ENTRY_BYTES = 256;

export class ContextIds {
  /** The id of each version, by version and qualified subject. */
  readonly #ids = new Map<string, number>();
  /** The number of versions, by id and unqualified subject. */
  readonly #uses = new Map<string, number>();
  #bytes = 0;

  get bytes(): number {
    return this.#bytes;
  }

  has(id: number, unqualifiedSubject: string): boolean {
    return this.#uses.has(`${id}/${unqualifiedSubject}`);
  }

  /** @param id null for a tombstone */
  set(subject: string, version: number, id: number | null): void {
    const key = `${version}/${subject}`;
    const old = this.#ids.get(key);
    if (old !== undefined) this.#count(subject, old, -1);
    this.#ids.delete(key);
    if (id === null) return;
    this.#ids.set(key, id);
    this.#count(subject, id, 1);
  }

  #count(subject: string, id: number, change: 1 | -1): void {
    const key = `${id}/${subject.slice(subject.indexOf(":", 1) + 1)}`;
    const count = (this.#uses.get(key) ?? 0) + change;
    if (count === 0) this.#uses.delete(key);
    else this.#uses.set(key, count);
    this.#bytes += change * (ENTRY_BYTES + 2 * stringBytes(subject));
  }
}
