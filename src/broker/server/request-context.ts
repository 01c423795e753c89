/** The context of one request: its connection and client, and what the client may do. */
import {
  CLUSTER,
  type Authorizer,
  type Operation,
  type Principal,
  type Requester,
  type ResourceType,
} from "./authorizer.js";
import { mayReadHashes, maySetPassword } from "./password-access.js";
import { NO_UUID, type Uuid } from "../../platform/base/branded-id-types.js";
import type { MetadataImage } from "../../controller/metadata/image-interfaces.js";
import type { SecurityProtocol } from "../../protocol/security/listener-security.js";
import type { MemoryClient } from "../../platform/world/memory-budget.js";
import type { TlsPeer } from "../../platform/world/tls-option-types.js";
import type { AccessCheck } from "./audit-log.js";
import type { Addressed } from "./per-client-advertised-host.js";
import type { ReadMemory } from "../replication/request-types.js";
import type { RequestReservation } from "./memory/request-reservation.js";
import type { AuthenticationGate } from "./sasl/authentication-gate.js";
import type { RequestTrace } from "./trace/request-trace.js";

/** A connection and its client. */
export interface ConnectionContext extends Requester, Addressed {
  readonly protocol: SecurityProtocol;
  /** The client's port. */
  readonly remotePort?: number;
  /** Null on a connection without TLS. */
  readonly tls: TlsPeer | null;
  /** Limits the records that are read for this connection. */
  readonly memory?: ReadMemory;
  /** The client id of the first request that had one. */
  clientId?: string | null;
  /** The connection's sequence number on its listener. */
  readonly number: number;
  /** When it was accepted, on the monotonic clock. */
  readonly sinceMs: number;
  principal: Principal; // anonymous until the client has authenticated
  /**
   * SASL authentication. Null on a listener without SASL, and for nodes of this cluster, which have sent their session
   * token.
   */
  gate: AuthenticationGate | null;
  /** From ApiVersions v3+ (KIP-511). */
  softwareName: string;
  softwareVersion: string;
  /** The version of the latest ApiVersions request, if there was one. */
  apiVersionsVersion?: number;
  /** For the audit log: the groups for which this connection has committed offsets without being a member. */
  committedGroups?: Set<string>;
  /** For the audit log: when this connection described a group that had no members, on the monotonic clock. */
  emptyGroups?: Map<string, number>;
  /** For the audit log: the connection has committed as a member without moving backward. */
  hasConsumed?: boolean;
  /** The client has asked for a partition that was not in the latest metadata (wait-for-partitions.ts). */
  hasUnknownPartition?: boolean;
  /** A Fetch has proved that the peer is a follower, so it may send tail replication reports. */
  isFollower?: boolean;
  /** Called whenever a request proves that the peer is another node, whose connection has no client limits. */
  readonly onNode?: () => void;
  /** Calls back when the connection closes, or soon if it has. Returns an unsubscribe function. */
  onClose(callback: () => void): () => void;
  /** Calls back when the client's next request arrives, or immediately if it has. Returns an unsubscribe function. */
  onNext?(callback: () => void): () => void;
  /** Called when the client has half-closed the connection: it may still read, or be gone. */
  onFinish?: () => void;
  /** The client will send nothing more, for example because it exited. This also triggers `onNext`. */
  isFinished?: boolean;
}

export interface RequestParts {
  readonly authorizer: Authorizer;
  readonly connection: ConnectionContext;
  readonly version: number;
  readonly clientId: string | null;
  readonly held?: RequestReservation | undefined;
  admit(): void;
}

export class RequestContext {
  /** The throttle time of the response; the connection is not read meanwhile. 0 within the quotas. */
  throttleMs = 0;
  /** For the audit log: the denied access, and the allowed access if that is logged too. */
  denied: AccessCheck | null = null;
  allowed: AccessCheck | null = null;
  /** Set if the request is traced. */
  trace: RequestTrace | null = null;

  constructor(readonly parts: RequestParts) {}

  get connection(): ConnectionContext {
    return this.parts.connection;
  }

  /** The request's API version. */
  get version(): number {
    return this.parts.version;
  }

  get clientId(): string | null {
    return this.parts.clientId;
  }

  get held(): RequestReservation | undefined {
    return this.parts.held;
  }

  get memoryClient(): MemoryClient {
    const { principal, remoteHost } = this.connection;
    return { principal: `${principal.type}:${principal.name}`, clientId: this.clientId ?? "", host: remoteHost };
  }

  /** Whether the client is authorized. A denial is logged. Every resource except the cluster needs a name. */
  may(operation: Operation, type: "cluster"): boolean;
  may(operation: Operation, type: ResourceType, name: string): boolean;
  may(operation: Operation, type: ResourceType, name = CLUSTER): boolean {
    const { authorizer, connection } = this.parts;
    const allowed = authorizer.allows(connection, operation, type, name);
    if (!allowed) this.denied = noted(this.denied, operation, type, name);
    else if (authorizer.audit?.logsAllowed === true) this.allowed = noted(this.allowed, operation, type, name);
    return allowed;
  }

  /** Like `may`, for a topic given by name or id. An unknown id is allowed, because the topic lookup fails later. */
  mayUseTopic(
    operation: Operation,
    { name, topicId }: { readonly name: string; readonly topicId: Uuid },
    image: MetadataImage,
  ): boolean {
    const known = topicId === NO_UUID ? name : image.topicById(topicId)?.name;
    return known === undefined || this.may(operation, "topic", known);
  }

  /** Like `may`, but without logging. Used for alternative permissions and for filtering responses. */
  could(operation: Operation, type: "cluster"): boolean;
  could(operation: Operation, type: ResourceType, name: string): boolean;
  could(operation: Operation, type: ResourceType, name = CLUSTER): boolean {
    return this.parts.authorizer.allows(this.parts.connection, operation, type, name);
  }

  /** Whether the client is authorized for the operation on at least one resource of this type. */
  mayWithAny(operation: Operation, type: ResourceType): boolean {
    return this.parts.authorizer.allowsAny(this.parts.connection, operation, type);
  }

  /** Applies in addition to the ACLs. */
  mayReadHashes(): boolean {
    return mayReadHashes(this.parts.authorizer, this.connection.principal);
  }

  /** Applies in addition to the ACLs. */
  maySetPassword(user: string): boolean {
    return maySetPassword(this.parts.authorizer, this.connection.principal, user);
  }

  /** Lets the connection's next request begin before the response to this one. */
  admit(): void {
    this.parts.admit();
  }

  /** Keeps the request's memory until `dropRecords` returns true, which may be before or after the response. */
  holdRecords(dropRecords: () => boolean): void {
    if (this.parts.held !== undefined) this.parts.held.dropRecords = dropRecords;
  }

  /** Calls back if other requests wait for the memory that this one holds. */
  onPressure(endWait: () => void): void {
    if (this.parts.held !== undefined) this.parts.held.endWait = endWait;
  }
}

function noted(before: AccessCheck | null, operation: Operation, type: ResourceType, name: string): AccessCheck {
  if (before === null) return { operation, type, name, more: 0 };
  before.more++;
  return before;
}
