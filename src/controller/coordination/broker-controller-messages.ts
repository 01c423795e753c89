/**
 * The messages between brokers and controllers. In Raft mode, a broker opens a session stream to the active controller,
 * and a metadata stream to any controller. In ZooKeeper mode, the active controller opens one stream for both.
 */
import type { NodeId } from "../../platform/base/branded-id-types.js";
import type { ElectionWait } from "../../platform/base/election-wait.js";
import type { FeedMessage } from "../metadata/stream-to-brokers.js";
import type { ErrorName } from "../../protocol/wire/errors.js";
import type { RpcAddress } from "../../platform/world/rpc.js";
import type { AdminCommand, AdminReply } from "./admin-command-types.js";
import { WireError } from "./calls/envelope.js";
import type {
  ConditionReport,
  IsrChange,
  IsrOutcome,
  LeaderlessEnd,
  LeaderlessQuestion,
  LeaderMove,
  TopicIdPartition,
} from "./broker-facing-interface.js";
import type { Registering } from "./decide/broker-lifecycle-records.js";
import type { OlderCommand } from "./legacy-admin-commands.js";
import { isPeerReport, type PeerReport, type RelayedReport } from "./peer-reports.js";
import type { QuorumDescription, VoterCommand } from "./quorum-administration.js";
import type { ShutdownDecision } from "./shutdown/shutdown-approval.js";
import type { ShutdownWish } from "./shutdown/shutdown-request.js";

/** A broker's session with the active controller of a quorum. */
export const SESSION = "kontiki.controller.v1.Controller/Session";
/** The metadata stream, which any controller of a quorum serves. */
export const FEED = "kontiki.controller.v1.Controller/Feed";
/** The session that the active controller opens to each broker in ZooKeeper mode. */
export const LEAD = "kontiki.zookeeper.v1.Broker/Lead";

export interface Heartbeat {
  /** Position of the metadata that the broker has applied. */
  readonly applied: bigint;
  readonly stopping: boolean;
  /** Whether the broker's disk has stalled. Older builds omit this and `wish`. */
  readonly hanging?: boolean;
  readonly wish?: ShutdownWish;
  /** The broker supports `unconfirmed` in responses. Older builds do not. */
  readonly takesUnconfirmed?: true;
  /** Only to or from 0.6.0: the reports for partitions without an ISR and ELR, which it takes in no other request. */
  readonly ends: readonly Omit<LeaderlessEnd, "leaderEpoch">[];
  /** Older builds omit and ignore it. */
  readonly report?: PeerReport;
}

interface Parts {
  /**
   * The sender accepts large messages in parts (calls/paced-stream.ts). Older builds omit and ignore this.
   */
  readonly parts?: true;
}

/** The requests in a broker's session. The first must be `register`. */
export type BrokerRequest =
  /** `applied` is the position from which to send metadata on this stream. */
  | ({ readonly kind: "register"; readonly broker: Registering; readonly applied?: bigint } & Parts)
  | ({ readonly kind: "heartbeat" } & Heartbeat)
  /**
   * A request has only one of `changes`, `conditions`, `ends` and `waitsOf`. A controller on 0.6.0 ignores the last,
   * whereas a new request kind would make it close the session.
   */
  | {
      readonly kind: "alter-isr";
      readonly changes: readonly IsrChange[];
      readonly conditions?: readonly ConditionReport[];
      readonly ends?: readonly LeaderlessEnd[];
      readonly waitsOf?: readonly TopicIdPartition[];
    }
  | { readonly kind: "admin"; readonly command: AdminCommand | OlderCommand | VoterCommand }
  | { readonly kind: "producer-ids" }
  | { readonly kind: "describe-quorum" }
  | { readonly kind: "confirm" }
  /** Answers a `DrainRequest`. The response is a "confirm", which is sent once the change is decided. */
  | { readonly kind: "drained"; readonly token: number; readonly lagging: readonly LeaderMove[] }
  /** The last message of a clean shutdown. It gets no response, and the broker is fenced immediately. */
  | { readonly kind: "goodbye" }
  /** Reports the metadata position that the broker has applied. It gets no response. */
  | { readonly kind: "applied"; readonly position: bigint }
  /** Notifies a controller that it has been deposed. It gets no response. */
  | { readonly kind: "stale"; readonly epoch: number };

export type RequestOf<Kind extends BrokerRequest["kind"]> = Extract<BrokerRequest, { kind: Kind }>;

export interface ControllerAddress extends RpcAddress {
  readonly id: NodeId;
}

/**
 * The voters, any of which may become the active controller. Sent to each session when they have changed; older builds
 * leave them out.
 */
interface Controllers {
  readonly controllers?: readonly ControllerAddress[];
}

export interface RejectedResponse {
  readonly kind: "refused";
  readonly error: ErrorName;
  readonly message: string;
}

/**
 * `position` is the controller's applied position. `stop` is the decision on a shutdown request; older builds omit it
 * and allow every shutdown.
 */
export type HeartbeatResponse = {
  readonly kind: "heartbeat";
  readonly fenced: boolean;
  readonly safeToStop: boolean;
  readonly position: bigint;
  readonly stop?: ShutdownDecision;
  /**
   * No majority has confirmed this controller recently. The session continues, but another controller may be moving the
   * broker's leadership.
   */
  readonly unconfirmed?: true;
  /** See `relayedReports`. Older builds omit and ignore it. */
  readonly reports?: readonly RelayedReport[] | null;
} & Controllers;

export type ControllerResponse =
  /** `epoch` is the broker epoch. It is set only in Raft mode, where the controller assigns it. */
  | ({
      readonly kind: "registered";
      readonly epoch?: bigint;
      readonly fenced: boolean;
      readonly conditions?: true;
      /** Absent on 0.6.0, which needs `Heartbeat.ends`. */
      readonly comparesAll?: true;
    } & Parts)
  | HeartbeatResponse
  | {
      readonly kind: "alter-isr";
      readonly outcomes: readonly IsrOutcome[];
      readonly waits?: readonly (ElectionWait | null)[];
    }
  /** The command's records were committed at or before `position`. */
  | { readonly kind: "admin"; readonly reply: AdminReply; readonly position: bigint }
  | { readonly kind: "producer-ids"; readonly first: bigint; readonly count: number }
  | { readonly kind: "describe-quorum"; readonly quorum: QuorumDescription }
  /** The result is valid as of the metadata `position`, which some builds omit. */
  | { readonly kind: "confirm"; readonly ok: boolean; readonly position?: bigint }
  /**
   * This controller is not active. `leader` is the presumed active controller and `at` is its address, since a voter
   * added later may be in no broker's configuration. `awaits` explains why there is no leader; some builds omit it.
   */
  | ({
      readonly kind: "not-active";
      readonly leader: NodeId | null;
      readonly at?: RpcAddress;
      readonly awaits?: string;
    } & Controllers)
  | RejectedResponse;

export type ResponseOf<Kind extends ControllerResponse["kind"]> = Extract<ControllerResponse, { kind: Kind }>;

/** Unsolicited messages from a controller in ZooKeeper mode: first its id and epoch, then the metadata. */
export type Push = { readonly kind: "lead"; readonly controller: NodeId; readonly epoch: number } | FeedMessage;

/** Asks a broker that supports feature level 8 to prepare a planned leader change (lifecycle/planned-changes.ts). */
export interface DrainRequest {
  readonly kind: "drain";
  readonly token: number;
  readonly moves: readonly LeaderMove[];
  readonly withinMs: number;
}

/** Sent only to a broker that has reported the ends of these partitions. */
export interface ComparisonRequest {
  readonly kind: "compare";
  readonly questions: readonly LeaderlessQuestion[];
}

export type FeedRequest = { readonly kind: "follow"; readonly from: bigint; readonly clusterId: string } & Parts;

/**
 * Validates a request's structure before it is handled, so that a faulty or malicious caller only loses its own stream.
 *
 * @throws WireError
 */
export function checkedRequest(request: BrokerRequest): BrokerRequest {
  if (!isValid(request))
    throw new WireError(`invalid request of kind ${String((request as { readonly kind: unknown }).kind)}`);
  return request;
}

function isValid(request: BrokerRequest): boolean {
  const list = (value: unknown): boolean =>
    Array.isArray(value) && value.every((one) => typeof one === "object" && one !== null);
  switch (request.kind) {
    case "register": {
      const { broker } = request;
      if (typeof broker !== "object" || broker === null) return false;
      const ids =
        Array.isArray(broker.directories) &&
        [broker.incarnation, ...broker.directories].every((id) => /^[A-Za-z0-9_-]{22}$/.test(id));
      return (
        ids &&
        isNodeId(broker.nodeId) &&
        list(broker.listeners) &&
        list(broker.lost) &&
        list(broker.cleanShutdowns ?? []) &&
        (broker.crash == null || broker.crash.discarded === "all" || list(broker.crash.discarded)) &&
        list([broker.nodePort, broker.features]) &&
        typeof broker.clusterId === "string" &&
        (broker.patienceMs === undefined || (Number.isInteger(broker.patienceMs) && broker.patienceMs > 0)) &&
        (broker.heapBytes === undefined || (Number.isFinite(broker.heapBytes) && broker.heapBytes > 0)) &&
        (broker.logDirs === undefined ||
          (Array.isArray(broker.logDirs) && broker.logDirs.every((path) => typeof path === "string"))) &&
        (broker.epoch === undefined || typeof broker.epoch === "bigint") &&
        (request.applied === undefined || typeof request.applied === "bigint")
      );
    }
    case "heartbeat":
      return (
        typeof request.applied === "bigint" &&
        [request.stopping, request.hanging ?? false].every((one) => typeof one === "boolean") &&
        list(request.ends) &&
        (request.report === undefined || isPeerReport(request.report)) &&
        isWish(request.wish)
      );
    case "alter-isr":
      return (
        list(request.changes) &&
        request.changes.every((change) => list(change.isr)) &&
        list(request.conditions ?? []) &&
        list(request.ends ?? []) &&
        list(request.waitsOf ?? [])
      );
    case "admin":
      return (
        typeof request.command === "object" && request.command !== null && Object.hasOwn(COMMANDS, request.command.kind)
      );
    case "drained":
      return typeof request.token === "number" && list(request.lagging);
    case "applied":
      return typeof request.position === "bigint";
    case "producer-ids":
    case "describe-quorum":
    case "confirm":
    case "goodbye":
    case "stale":
      return true;
    default:
      return false;
  }
}

function isWish(wish: unknown): boolean {
  if (wish === undefined) return true;
  if (typeof wish !== "object" || wish === null || !("kind" in wish && "together" in wish)) return false;
  return (
    (wish.kind === "asks" || wish.kind === "wants") &&
    typeof wish.together === "boolean" &&
    (!("node" in wish) || wish.node === undefined || isNodeId(wish.node))
  );
}

export function isNodeId(id: unknown): boolean {
  return typeof id === "number" && Number.isInteger(id) && id >= 0 && id <= 0x7fffffff;
}

const COMMANDS: { readonly [kind in (AdminCommand | VoterCommand)["kind"]]: true } = {
  "create-topics": true,
  "delete-topics": true,
  "create-partitions": true,
  "incremental-alter-configs": true,
  "alter-configs": true,
  "reassign-partitions": true,
  "elect-leaders": true,
  "alter-security": true,
  "unregister-broker": true,
  "give-up": true,
  "update-tier": true,
  "inherit-tiered-topic": true,
  "adopt-manifest": true,
  "raise-feature-level": true,
  "add-voter": true,
  "remove-voter": true,
};
