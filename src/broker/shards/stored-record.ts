/**
 * A record in the buffer that it was read into, valid only while it is replayed. Coordinators load millions of them before they serve, so the frequent
 * kinds are parsed in place; the others use `key` and `value`, which are views.
 */
export class StoredRecord {
  /** @param valueBytes -1 for null */
  constructor(
    readonly offset: number,
    readonly bytes: Buffer,
    readonly keyAt: number,
    readonly keyBytes: number,
    readonly valueAt: number,
    readonly valueBytes: number,
  ) {}

  get key(): Uint8Array {
    return this.bytes.subarray(this.keyAt, this.keyAt + this.keyBytes);
  }

  get value(): Uint8Array | null {
    return this.valueBytes < 0 ? null : this.bytes.subarray(this.valueAt, this.valueAt + this.valueBytes);
  }
}
