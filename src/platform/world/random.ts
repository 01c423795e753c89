/** All randomness of a node. Its source is the operating system, or a seed. */
import { NO_UUID, type Uuid, uuidFromBytes } from "../base/branded-id-types.js";
import { toHex } from "../base/bytes.js";
import type { Lifetime } from "./halt-guard.js";

export interface RandomSource {
  /** A whole number from 0 to below `end`; 1 <= end <= 2^32. */
  below(end: number): number;
  /** From 0 inclusive to 1 exclusive. */
  fraction(): number;
  bytes(count: number): Uint8Array;
}

export interface Random extends RandomSource {
  /** Never NO_UUID, and does not begin with `-`. */
  uuid(): Uuid;
  /** The long form, `xxxxxxxx-xxxx-4xxx-yxxx-xxxxxxxxxxxx`, as member ids carry it. */
  uuidLong(): string;
}

export class WorldRandom implements Random {
  constructor(
    private readonly life: Lifetime,
    private readonly source: RandomSource,
  ) {}

  below(end: number): number {
    this.life.alive();
    return this.source.below(end);
  }

  fraction(): number {
    this.life.alive();
    return this.source.fraction();
  }

  bytes(count: number): Uint8Array {
    this.life.alive();
    return this.source.bytes(count);
  }

  uuid(): Uuid {
    for (;;) {
      const id = uuidFromBytes(this.bytes(16));
      // A leading dash would look like an option on a command line.
      if (id !== NO_UUID && !id.startsWith("-")) return id;
    }
  }

  uuidLong(): string {
    const bytes = this.bytes(16);
    bytes[6] = ((bytes[6] ?? 0) & 0x0f) | 0x40;
    bytes[8] = ((bytes[8] ?? 0) & 0x3f) | 0x80;
    return toHex(bytes).replace(/^(.{8})(.{4})(.{4})(.{4})/, "$1-$2-$3-$4-");
  }
}
