/** The schema registry as a broker offers it, and what its decisions need of the log. */
import type { RegistryCall, RegistryResponse } from "../../protocol/schemas/call.js";
import type { Principal } from "../../protocol/security/principal.js";
import type { CoordinatorRecord } from "../shards/shard.js";

export { SCHEMAS_TOPIC } from "../../protocol/schemas/topic.js";

/** Who asks, after the login. */
export interface Caller {
  readonly principal: Principal;
  readonly host: string;
}

/** Every broker has one. It does nothing, and holds nothing, before its first call. */
export interface SchemaRegistry {
  /** Answers here if this broker leads `_schemas`, and else by the one that does. It never rejects. */
  call(call: RegistryCall, caller: Caller): Promise<RegistryResponse>;
}

export type RegistryAction = "read" | "register" | "delete" | "configure";

/** Whether the caller may do that. A subject of null stands for the whole registry. */
export type Rights = (action: RegistryAction, subject: string | null) => boolean;

/** The log during one leader epoch. The state holds committed records only, and gets each of them by `replay`. */
export interface RegistryLog {
  /** How many records the state has been given. */
  readonly replayed: number;
  /** From this size of the state on, no version is added. */
  readonly bytesMax: number;
  /** Deleted records may have assigned ids up to this one. Left out: 0. */
  readonly idFloor?: number;
  /**
   * Appends the records as one batch, unless others have come since the decision at `replayed`: that is "outdated".
   * It stays pending for as long as the batch may still be committed in this epoch, and is "committed" once the state
   * has it. An error is the response: either nothing was written, or this epoch is over.
   */
  write(records: readonly CoordinatorRecord[], replayed: number): Promise<"committed" | "outdated" | RegistryResponse>;
}

/** The registry's state and decisions during one leader epoch. */
export interface RegistryLeader {
  /** Takes a committed record, of whichever writer. The bytes are only lent. It skips what it cannot read. */
  replay(key: Uint8Array, value: Uint8Array | null): void;
  /** It never rejects, and answers within a stated time, even if a write stays pending. */
  answer(call: RegistryCall, may: Rights): Promise<RegistryResponse>;
  close(): void;
}
