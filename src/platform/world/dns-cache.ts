/**
 * Caches the last DNS result for each name, so that nodes can connect to known hosts during a DNS outage. A new result
 * replaces the previous one, and names that no longer exist are removed.
 */
const NAMES_MAX = 10_000;

export class DnsCache<Address> {
  readonly #found = new Map<string, readonly Address[]>();

  /** @param max the maximum number of names; the least recently resolved is evicted */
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
