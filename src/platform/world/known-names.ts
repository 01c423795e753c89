/**
 * The last DNS answer for each name, so that nodes can connect to a known host while name servers are down. A new answer replaces the one before, and a name that no longer exists is
 * removed.
 */
const NAMES_MAX = 10_000;

export class KnownNames<Address> {
  readonly #found = new Map<string, readonly Address[]>();

  /** @param max names; beyond it, the one with the oldest answer is evicted */
  constructor(readonly max = NAMES_MAX) {}

  /** Empty for an unknown name. */
  of(name: string): readonly Address[] {
    return this.#found.get(name) ?? [];
  }

  /** @param addresses empty: the name does not exist */
  note(name: string, addresses: readonly Address[]): void {
    this.#found.delete(name);
    if (addresses.length === 0) return;
    this.#found.set(name, addresses);
    if (this.#found.size <= this.max) return;
    const [oldest = name] = this.#found.keys();
    this.#found.delete(oldest);
  }
}
