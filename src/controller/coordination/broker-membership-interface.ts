/**
 * The mode-specific part of a broker's cluster membership: locating the active controller, renewing the lease, and
 * receiving metadata. In Raft mode, heartbeats to the controller renew the lease
 * (controller/quorum/quorum-membership.ts). In ZooKeeper mode, the ZooKeeper session does
 * (zookeeper/coordination/membership.ts). Both modes share the broker-controller protocol in broker-session-client.ts.
 */
import type { NodeId } from "../../platform/base/branded-id-types.js";
import type { ClusterImage } from "../metadata/image-implementation.js";
import type { Advance } from "../metadata/image-follower.js";
import type { RequestMultiplexer } from "./calls/request-multiplexer.js";
import type { BrokerRegistration, Coordination } from "./broker-facing-interface.js";
import type { Registering } from "./decide/broker-lifecycle-records.js";
import type { Reporter } from "./quorum-status-report.js";
import type { ControllerResponse, HeartbeatResponse, ResponseOf } from "./broker-controller-messages.js";

export interface Lease {
  /** When the lease was last renewed. */
  readonly sinceMs: number;
  readonly ms: number;
  /** The time of the last renewal that a majority of the quorum confirmed. */
  readonly confirmedMs: number;
  /** For this long after `confirmedMs`, no other broker can have taken over this broker's coordinators. */
  readonly undisputedMs: number;
}

export interface Membership extends Reporter {
  start(broker: BrokerRegistration, session: SessionPort): void;
  readonly image: ClusterImage;
  /** The active controller's node id, or null if unknown. */
  readonly controller: NodeId | null;
  /** The controllers or ZooKeeper servers, whose host names are resolved in advance. */
  readonly servers: readonly { readonly host: string }[];
  readonly lease: Lease;
  /**
   * The heartbeat interval, if the lease and the session depend on heartbeats. Null if heartbeats are sent only when
   * there is something to report.
   */
  readonly heartbeatMs: number | null;
  /** This node is also a member of the quorum, whose responses show the active controller that it is alive. */
  readonly hasVoter?: boolean;
  /** A message that explains why there is no session with the active controller, or null if nothing prevents one. */
  readonly awaits: string | null;
  /** Whether so many controllers are known to be down that none can be active. */
  readonly isQuorumDown?: boolean;
  /** Whether another component of this node already logs `awaits`. */
  readonly isReported: boolean;
  /** A message that describes how far the local metadata lags, or null if it is current. */
  readonly lag: string | null;

  /** Adds the mode-specific fields to a registration request. Returns null while the broker cannot register. */
  registration(broker: Registering): Registering | null;
  /** Called with the response to a registration, or with null if none arrived. */
  onRegistration(call: RequestMultiplexer, response: ControllerResponse | null, sentMs: number): void;
  onHeartbeat(response: HeartbeatResponse, sentMs: number): void;
  /** Called when a heartbeat is due while the previous one has no response yet. */
  onOverdue?(call: RequestMultiplexer): void;
  /** Called when a heartbeat has failed without a response. */
  onSilence(call: RequestMultiplexer): void;
  /** Called when the contacted controller responds that it is not active. */
  onRedirect(response: ResponseOf<"not-active">): void;
  onEnd(call: RequestMultiplexer): void;
  /** Starts a new registration, with which the broker reports lost log data. */
  registerAgain(): void;
  /** Null if the active controller allocates producer ids. */
  readonly allocateProducerIds: Coordination["allocateProducerIds"] | null;
  /** The first step of a clean shutdown, which runs before the controller session is closed. */
  leave(): Promise<void>;
  close(): void;
  /** Returns internal state for simulators and tests, without side effects. */
  inspect(): object;
}

/** The callbacks from a `Membership` to the broker's session. */
export interface SessionPort {
  /** Called with a new stream to the presumed active controller, on which the broker then registers. */
  connected(call: RequestMultiplexer): void;
  /** Registers once more on this stream. */
  register(call: RequestMultiplexer): void;
  ended(call: RequestMultiplexer): void;
  /** Called with the new broker epoch, or with null if the registration was lost. */
  epochChanged(epoch: bigint | null): void;
  advanced(advance: Advance): void;
}
