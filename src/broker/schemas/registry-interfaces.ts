/** The schema registry's interfaces to the broker and to its log. */
import type { RegistryCall, RegistryResponse } from "../../protocol/schemas/registry-request-types.js";
import type { Principal } from "../../protocol/security/principal.js";
import type { CoordinatorRecord } from "../shards/coordinator-shard.js";

export { SCHEMAS_TOPIC } from "../../protocol/schemas/schemas-topic-name.js";

/** The authenticated client. */
export interface Caller {
  readonly principal: Principal;
  readonly host: string;
  /** For the audit log. HTTP clients have none. */
  readonly clientId?: string | undefined;
  /** For the audit log: the verified address of the browser, if the client is a node's console. */
  readonly browser?: string | undefined;
}

type AuditValues = { [name: string]: string | number | boolean | null };

/** What a call did, for the audit log. The leader fills it in. */
export interface CallAudit {
  /** Set if the route makes changes. A null subject means the whole registry. */
  route?: { readonly operation: string; readonly subject: string | null };
  /** Set once records have been passed to the log. */
  written?: { readonly before: AuditValues; readonly after: AuditValues } | undefined;
}

/** The registry's entry point on every broker. It uses no resources before the first call. */
export interface SchemaRegistry {
  /** Handles the call locally if this broker leads `_schemas`, and otherwise forwards it. Never rejects. */
  call(call: RegistryCall, caller: Caller): Promise<RegistryResponse>;
}

export type RegistryAction = "read" | "register" | "delete" | "configure";

/** Whether the caller is authorized for the action. A null subject means the whole registry. */
export type Rights = (action: RegistryAction, subject: string | null) => boolean;

/** The `_schemas` log during one leader epoch. Committed records reach the state through `replay`. */
export interface RegistryLog {
  /** The number of records replayed into the state. */
  readonly replayed: number;
  /** The state size at which new versions are rejected. */
  readonly bytesMax: number;
  /** The highest id that deleted or lost records may have assigned. Defaults to 0. */
  readonly idFloor?: number;
  /**
   * Appends the records as one batch, or returns "outdated" if other records have arrived since `replayed`. Stays
   * pending while the batch may still be committed in this epoch, and returns "committed" once it has been replayed. An
   * error response means that nothing was written or that the epoch has ended.
   */
  write(records: readonly CoordinatorRecord[], replayed: number): Promise<"committed" | "outdated" | RegistryResponse>;
}

/** The registry's state and decisions during one leader epoch. */
export interface RegistryLeader {
  /** The highest schema id in the replayed records. */
  readonly highestId: number;
  /** Applies a committed record from any writer, or skips it if unreadable. The buffers must not be retained. */
  replay(key: Uint8Array, value: Uint8Array | null): void;
  /** Never rejects, and responds within the call timeout even if a write is still pending. */
  handle(call: RegistryCall, may: Rights, audit?: CallAudit): Promise<RegistryResponse>;
  close(): void;
}
