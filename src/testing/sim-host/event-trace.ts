/**
 * A running hash of all events in a run. Equal hashes mean identical runs, and log lines do not affect the hash. Each
 * entry consists of a kind, a thread or machine, the simulation time and two numbers. The hash is FNV-1a over 32-bit
 * words, computed twice with different primes.
 */
const RING = 400;

const CODES = { event: 1, deliver: 2, connect: 3, fault: 6, halt: 7, start: 8 } as const;

export interface TraceLine {
  readonly atMs: number;
  readonly where: string;
  readonly text: string;
}

export class EventTrace {
  /** The number of entries hashed so far. */
  count = 0;
  #high = 0x811c9dc5 | 0;
  #low = 0x1b873593 | 0;
  readonly #time = new Float64Array(1);
  readonly #words = new Uint32Array(this.#time.buffer);
  /** The latest log lines of each source, such as a machine, or null if text output is disabled. */
  readonly #lines: Map<string, TraceLine[]> | null;

  constructor(options: { readonly text: boolean }) {
    this.#lines = options.text ? new Map() : null;
  }

  get withText(): boolean {
    return this.#lines !== null;
  }

  note(kind: keyof typeof CODES, site: number, atMs: number, a: number, b = 0): void {
    this.count++;
    this.#time[0] = atMs;
    this.#mix(CODES[kind] ^ (site << 8));
    this.#mix((this.#words[0] ?? 0) | 0);
    this.#mix((this.#words[1] ?? 0) | 0);
    this.#mix(a | 0);
    if (b !== 0) this.#mix(b | 0);
  }

  /** Adds a text line. Callers build the text only if `withText`. */
  say(where: string, atMs: number, text: string): void {
    if (this.#lines === null) return;
    let lines = this.#lines.get(where);
    if (lines === undefined) this.#lines.set(where, (lines = []));
    lines.push({ atMs, where, text });
    if (lines.length > 2 * RING) lines.splice(0, RING);
  }

  /** Returns the latest log lines of all sources in chronological order. */
  lines(): readonly TraceLine[] {
    return [...(this.#lines?.values() ?? [])].flat().sort((a, b) => a.atMs - b.atMs);
  }

  /** Returns the hash as 16 hexadecimal digits. */
  hash(): string {
    const hex = (word: number) => (word >>> 0).toString(16).padStart(8, "0");
    return hex(this.#high) + hex(this.#low);
  }

  #mix(word: number): void {
    this.#high = Math.imul(this.#high ^ word, 0x01000193);
    this.#high ^= this.#high >>> 15;
    const rotated = (this.#low << 13) | (this.#low >>> 19);
    this.#low = (Math.imul(rotated ^ word, 0xcc9e2d51) + 0x1b873593) | 0;
  }
}

/** A digest of a packet for the trace, from its length and a few of its bytes. */
export function digestOf(bytes: Uint8Array): number {
  let digest = Math.imul(bytes.length ^ 0x811c9dc5, 0x01000193);
  const stride = bytes.length >> 4 || 1;
  for (let i = 0; i < bytes.length; i += stride) digest = Math.imul(digest ^ (bytes[i] ?? 0), 0x01000193);
  return digest;
}
