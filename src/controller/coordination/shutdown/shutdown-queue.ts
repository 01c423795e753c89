/** Which nodes want to stop, which may, and which is next. The active controller knows it from heartbeats: nodes repeat it in each, so a new controller soon knows it too. */
import type { NodeId } from "../../../platform/base/ids.js";
import type { ClusterImage } from "../../metadata/cluster-image.js";
import type { World } from "../../../platform/world/world.js";
import type { DecideContext } from "../decide/context.js";
import { START, type Cursor } from "../decide/partition-change.js";
import type { Heartbeat, HeartbeatResponse } from "../wire.js";
import { impactBlock, merged, NO_IMPACT, type Impact } from "./impact.js";
import { judgeStop, UNDECIDED, type StopVerdict, type StopView } from "./verdict.js";

export interface StopFacts {
  readonly image: () => ClusterImage;
  /** The voters of the metadata quorum, and when each was last heard and in step, in wall time. Empty with ZooKeeper. */
  readonly voters: () => readonly {
    readonly id: NodeId;
    readonly lastContactMs: number;
    readonly lastCaughtUpMs: number;
  }[];
  /** Brokers whose partitions move since they died. */
  readonly moving: () => readonly NodeId[];
  /** Brokers that have just come, and that others cannot dial yet. */
  readonly newcomers: () => readonly NodeId[];
  readonly leaseMs: () => number;
  /** A voter that has not caught up for so long is behind. */
  readonly stepMs: () => number;
}

/** A node that is neither an unfenced broker nor a voter that keeps up is forgotten so long after its last heartbeat, any other one after a lease. */
const ECHO_MS = 200;
/** Where all nodes are stopped together, all have said so within this time. */
const GATHER_MS = 1_000;
/** Partitions and topics that are looked into for one answer: a node asks some twenty times a second. */
const LIMIT = 2_000;

type Beat = Pick<Heartbeat, "stopping" | "hanging" | "wish">;

interface Known {
  /** When it first asked. */
  sinceMs: number;
  heardMs: number;
  kind: "asks" | "wants" | "leaves";
  together: boolean;
  look: { readonly from: Cursor; readonly found: Impact };
  verdict: StopVerdict;
}

const LOOKING: StopVerdict = { ...UNDECIDED, waits: ["the active controller is checking this node's partitions"] };

export class ShutdownQueue {
  readonly #known = new Map<NodeId, Known>();
  readonly #hanging = new Set<NodeId>();
  /** Since when this controller is the active one; Infinity while it is not. */
  #activeSinceMs = Infinity;

  constructor(
    readonly world: World,
    readonly context: DecideContext,
    readonly facts: StopFacts,
  ) {}

  /** This controller is the active one now. Nodes that the last one let go say so within a lease. */
  begin(): void {
    this.#known.clear();
    this.#hanging.clear();
    this.#activeSinceMs = this.world.clock.nowMs();
  }

  /** A controller asks itself, too, once it is elected and before it knows all that its predecessor has decided. */
  end(): void {
    this.#activeSinceMs = Infinity;
  }

  /** Takes what a node says; the answer to one that asks, null to others. */
  hear(id: NodeId, beat: Beat): StopVerdict | null {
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
      look: { from: START, found: NO_IMPACT },
      verdict: LOOKING,
    };
    this.#known.set(id, known);
    known.heardMs = nowMs;
    known.together ||= beat.wish?.together === true;
    if (known.kind === "asks") known.sinceMs = nowMs;
    if (beat.stopping) known.kind = "leaves";
    else if (known.kind !== "leaves") known.kind = beat.wish?.kind ?? "wants";
    return beat.wish === undefined ? null : this.#answer(id, known, nowMs);
  }

  /** A controller that is no broker has no registration to lose, and stops like any other node. */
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

  #answer(id: NodeId, known: Known, nowMs: number): StopVerdict {
    if (known.kind === "leaves") return { ...known.verdict, may: true, waits: [], harms: [] };
    const asking = {
      id,
      patient: known.kind === "asks" || nowMs - known.sinceMs >= GATHER_MS,
      together: known.together,
    };
    const view = this.#view(nowMs);
    let verdict = judgeStop(view, { ...asking, impact: NO_IMPACT });
    if (!verdict.together) {
      const { next, ...found } = impactBlock(this.facts.image(), id, known.look.from, LIMIT, this.context);
      const impact = merged(known.look.found, found);
      known.look = next === null ? { from: START, found: NO_IMPACT } : { from: next, found: impact };
      if (next !== null) return { ...known.verdict, may: false, partial: true }; // what was found last time may not hold any more
      verdict = judgeStop(view, { ...asking, impact });
    }
    known.verdict = verdict;
    if (verdict.may && known.kind === "wants") {
      known.kind = "leaves"; // before another node is judged
      known.together ||= verdict.together;
      this.world.logger.info({ stopping: id, together: verdict.together }, "controlled shutdown approved");
    }
    return verdict;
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
      // A node that was silent for a lease has ended, or stays after all. If it has ended, the ISRs and the quorum show what they lack.
      const remains = up.some((one) => one.id === id) || voters.some((one) => one.id === id && one.inStep);
      if (nowMs - known.heardMs > (remains ? this.facts.leaseMs() : ECHO_MS)) this.#known.delete(id);
    }
    const leavers = [...this.#known]
      .filter(([, known]) => known.kind !== "asks")
      .map(([id, known]) => ({ id, leaves: known.kind === "leaves" }));
    const unheard = up
      .filter((one) => one.stopping && !this.#hanging.has(one.id) && !leavers.some((leaver) => leaver.id === one.id))
      .map((one) => ({ id: one.id, leaves: true }));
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
