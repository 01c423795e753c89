/** A corrupt follower discards records only while the leader's verification of its own copies is recent. */
const VALID_MS = 2_000;

export class LeaderVerification {
  #last: { readonly role: object; readonly from: number; readonly atMs: number } | null = null;
  #validMs = VALID_MS;

  constructor(private readonly nowMs: () => number) {}

  /** @param role the follower's role, which a new leader epoch replaces */
  note(role: object, from: number): void {
    this.#last = { role, from, atMs: this.nowMs() };
  }

  covers(role: object, from: number): boolean {
    return this.#last?.role === role && this.#last.from <= from;
  }

  /**
   * Call before discarding records. If the refetch has waited for the controller, the bucket or the network, the
   * leader's copies may be corrupt by now, so the repair verifies them again. The limit doubles, to suit any slow link.
   * @returns whether the verification was too old
   */
  expire(): boolean {
    if (this.#last === null || this.nowMs() - this.#last.atMs <= this.#validMs) return false;
    this.#last = null;
    this.#validMs *= 2;
    return true;
  }

  forget(): void {
    this.#last = null;
    this.#validMs = VALID_MS;
  }
}
