/**
 * Tracks and approves shutdown requests on the active controller. Nodes repeat their request in every heartbeat, so a
 * new controller soon rebuilds this state.
 */
import type { NodeId } from "../../../platform/base/branded-id-types.js";
import type { ClusterImage } from "../../metadata/image-implementation.js";
import type { World } from "../../../platform/world/world.js";
import type { DecideContext } from "../decide/context.js";
import { START, type Cursor } from "../decide/partition-change.js";
import type { Heartbeat, HeartbeatResponse } from "../broker-controller-messages.js";
import { impactBlock, merged, NO_IMPACT, type Impact } from "./partition-availability-impact.js";
import { decideShutdown, UNDECIDED, type ShutdownDecision, type StopView } from "./shutdown-approval.js";

export interface StopFacts {
  readonly image: () => ClusterImage;
  /** The quorum's voters, with the wall times of their last contact and last catch-up. Empty in ZooKeeper mode. */
  readonly voters: () => readonly {
    readonly id: NodeId;
    readonly lastContactMs: number;
    readonly lastCaughtUpMs: number;
  }[];
  /** Failed brokers whose leadership is still being moved. */
  readonly moving: () => readonly NodeId[];
  /** Recently started brokers that other nodes cannot connect to yet. */
  readonly newcomers: () => readonly NodeId[];
  readonly leaseMs: () => number;
  /** A voter that has not caught up within this time counts as lagging. */
  readonly stepMs: () => number;
}

/**
 * A shutdown request expires this long after the node's last heartbeat. For an unfenced broker or a caught-up voter, it
 * expires after a full lease instead.
 */
const ECHO_MS = 200;
/** In a whole-cluster shutdown, all nodes are expected to send their requests within this time. */
const GATHER_MS = 1_000;
/** The number of partitions and topics checked per request. A node sends about twenty requests per second. */
const LIMIT = 2_000;

type Beat = Pick<Heartbeat, "stopping" | "hanging" | "wish">;

interface Known {
  /** When the node first requested the shutdown. */
  sinceMs: number;
  heardMs: number;
  kind: "asks" | "wants" | "leaves";
  together: boolean;
  scan: { readonly from: Cursor; readonly found: Impact };
  decision: ShutdownDecision;
}

const CHECKING: ShutdownDecision = {
  ...UNDECIDED,
  waits: ["the active controller is checking this node's partitions"],
};

export class ShutdownQueue {
  readonly #known = new Map<NodeId, Known>();
  readonly #hanging = new Set<NodeId>();
  /** When this controller became active, or Infinity while it is inactive. */
  #activeSinceMs = Infinity;

  constructor(
    readonly world: World,
    readonly context: DecideContext,
    readonly facts: StopFacts,
  ) {}

  /** Called when this controller becomes active. Previously approved shutdowns are reported again within one lease. */
  begin(): void {
    this.#known.clear();
    this.#hanging.clear();
    this.#activeSinceMs = this.world.clock.nowMs();
  }

  /**
   * Resets the activation time. A re-elected controller may check its own shutdown request before `begin`, when it does
   * not know all of its predecessor's decisions yet.
   */
  end(): void {
    this.#activeSinceMs = Infinity;
  }

  /** Processes a heartbeat. Returns the decision on its shutdown request, or null if it contains none. */
  hear(id: NodeId, beat: Beat): ShutdownDecision | null {
    const nowMs = this.world.clock.nowMs();
    if (beat.hanging === true) this.#hanging.add(id);
    else this.#hanging.delete(id);
    if (!beat.stopping && beat.wish === undefined) {
      this.#known.delete(id);
      return null;
    }
    const known = this.#known.get(id) ?? {
      sinceMs: nowMs,
      heardMs: nowMs,
      kind: "asks",
      together: false,
      scan: { from: START, found: NO_IMPACT },
      decision: CHECKING,
    };
    this.#known.set(id, known);
    known.heardMs = nowMs;
    known.together ||= beat.wish?.together === true;
    if (known.kind === "asks") known.sinceMs = nowMs;
    if (beat.stopping) known.kind = "leaves";
    else if (known.kind !== "leaves") known.kind = beat.wish?.kind ?? "wants";
    return beat.wish === undefined ? null : this.#decide(id, known, nowMs);
  }

  /** Handles a shutdown request from a controller-only node, which follows the same rules but has no registration. */
  replyTo(node: NodeId, beat: Beat): HeartbeatResponse {
    const stop = this.hear(node, beat);
    return {
      kind: "heartbeat",
      fenced: true,
      safeToStop: beat.stopping,
      position: this.facts.image().position,
      ...(stop === null ? {} : { stop }),
    };
  }

  #decide(id: NodeId, known: Known, nowMs: number): ShutdownDecision {
    if (known.kind === "leaves") return { ...known.decision, may: true, waits: [], harms: [] };
    const asking = {
      id,
      hasWaitedForOthers: known.kind === "asks" || nowMs - known.sinceMs >= GATHER_MS,
      together: known.together,
    };
    const view = this.#view(nowMs);
    let decision = decideShutdown(view, { ...asking, impact: NO_IMPACT });
    if (!decision.together) {
      const { next, ...found } = impactBlock(this.facts.image(), id, known.scan.from, LIMIT, this.context);
      const impact = merged(known.scan.found, found);
      known.scan = next === null ? { from: START, found: NO_IMPACT } : { from: next, found: impact };
      // The result of the previous scan may be stale.
      if (next !== null) return { ...known.decision, may: false, partial: true };
      decision = decideShutdown(view, { ...asking, impact });
    }
    known.decision = decision;
    if (decision.may && known.kind === "wants") {
      known.kind = "leaves"; // must be set before another node's request is checked
      known.together ||= decision.together;
      this.world.logger.info({ stopping: id, together: decision.together }, "controlled shutdown approved");
    }
    return decision;
  }

  #view(nowMs: number): StopView {
    const image = this.facts.image();
    const brokers = image.brokers().filter((one) => one.unregistered !== true);
    const up = brokers.filter((one) => !one.fenced);
    const wallMs = this.world.clock.wallMs();
    const stepMs = this.facts.stepMs();
    const isLate = (atMs: number): boolean => atMs < 0 || wallMs - atMs > stepMs;
    const voters = this.facts.voters().map((one) => ({
      id: one.id,
      heard: !isLate(one.lastContactMs),
      inStep: !isLate(one.lastCaughtUpMs),
    }));
    for (const [id, known] of [...this.#known]) {
      // A node that stopped repeating its request has exited or cancelled the shutdown. If it has exited, the ISRs and
      // the quorum state reflect that.
      const remains = up.some((one) => one.id === id) || voters.some((one) => one.id === id && one.inStep);
      if (nowMs - known.heardMs > (remains ? this.facts.leaseMs() : ECHO_MS)) this.#known.delete(id);
    }
    const leavers = [...this.#known]
      .filter(([, known]) => known.kind !== "asks")
      .map(([id, known]) => ({ id, leaves: known.kind === "leaves" }));
    const unheard = up
      .filter((one) => one.stopping && !this.#hanging.has(one.id) && !leavers.some((leaver) => leaver.id === one.id))
      .map((one) => ({ id: one.id, leaves: true, isUnheard: true }));
    return {
      brokers: { up: up.map((one) => one.id), all: brokers.map((one) => one.id) },
      voters,
      leavers: [...leavers, ...unheard],
      moving: this.facts.moving(),
      newcomers: this.facts.newcomers(),
      settled: nowMs - this.#activeSinceMs >= this.facts.leaseMs(),
    };
  }
}
