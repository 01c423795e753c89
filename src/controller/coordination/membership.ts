/**
 * How a broker belongs to its cluster: who the active controller is, what keeps the broker's lease, and where its metadata comes from. A quorum's brokers find the active
 * controller and live by their heartbeats to it (controller/quorum/quorum-membership.ts); with ZooKeeper they live by a session with it (zookeeper/coordination/membership.ts). All that
 * goes on between broker and controller is one session for both: session.ts.
 */
import type { NodeId } from "../../platform/base/ids.js";
import type { ClusterImage } from "../metadata/cluster-image.js";
import type { Advance } from "../metadata/followed-image.js";
import type { CallStream } from "./calls/call-stream.js";
import type { BrokerRegistration, Coordination } from "./coordination.js";
import type { Registering } from "./decide/brokers.js";
import type { Reporter } from "./report.js";
import type { ControllerResponse, HeartbeatResponse, ResponseOf } from "./wire.js";

export interface Lease {
  /** The last sign that others take this broker for alive. */
  readonly sinceMs: number;
  readonly ms: number;
  /** The last such sign that a majority of the quorum has confirmed. */
  readonly confirmedMs: number;
  /** For this long after `confirmedMs`, no other broker can have taken over this broker's coordinators. */
  readonly undisputedMs: number;
}

export interface Membership extends Reporter {
  start(broker: BrokerRegistration, session: SessionPort): void;
  readonly image: ClusterImage;
  /** Broker id of the node that has the active controller; null while it is not known. */
  readonly controller: NodeId | null;
  /** Nodes whose names are resolved ahead of need. */
  readonly servers: readonly { readonly host: string }[];
  readonly lease: Lease;
  /** The lease rests on heartbeats: they are sent at this rhythm, and its end is the end of the session. Null: they are sent when there is news. */
  readonly heartbeatMs: number | null;
  /** This node is also a member of the quorum, whose responses show the active controller that it is alive. */
  readonly hasVoter?: boolean;
  /** What keeps the broker from a session with the active controller, in a sentence; null where nothing does. */
  readonly awaits: string | null;
  /** Too many controllers are known to be gone for any of them to be active. */
  readonly isQuorumDown?: boolean;
  /** Another part of this node logs `awaits`. */
  readonly isReported: boolean;
  /** How far the metadata is behind, in a sentence; null where it is not. */
  readonly lag: string | null;

  /** Adds to a registration what only this membership knows; null while it cannot register. */
  registration(broker: Registering): Registering | null;
  /** The response to a registration, or its lack. */
  onRegistration(call: CallStream, response: ControllerResponse | null, sentMs: number): void;
  onHeartbeat(response: HeartbeatResponse, sentMs: number): void;
  /** The next heartbeat is due, and the last one has no response yet. */
  onOverdue?(call: CallStream): void;
  /** A heartbeat without a response. */
  onSilence(call: CallStream): void;
  /** That controller is not the active one. */
  onRedirect(response: ResponseOf<"not-active">): void;
  onEnd(call: CallStream): void;
  /** The broker has lost log data: it reports that with a new registration. */
  registerAgain(): void;
  /** Null: the active controller allocates them. */
  readonly allocateProducerIds: Coordination["allocateProducerIds"] | null;
  /** The first step of a clean end, before the session with the controller ends. */
  leave(): Promise<void>;
  close(): void;
  /** Plain data for simulators and tests; no effects. */
  inspect(): object;
}

/** What a membership reports to the broker's session. */
export interface SessionPort {
  /** There is a stream to the active controller, or to one that may be it: the broker registers. */
  connected(call: CallStream): void;
  /** Registers once more on this stream. */
  register(call: CallStream): void;
  ended(call: CallStream): void;
  /** The registration has this epoch; null: it has been lost. */
  epochChanged(epoch: bigint | null): void;
  advanced(advance: Advance): void;
}
