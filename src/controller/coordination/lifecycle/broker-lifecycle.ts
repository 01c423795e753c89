/**
 * Brokers that come and go, and all their partitions with them: block by block, so that a hundred thousand delay no
 * other request, and one thing at a time for each broker, so that it is not registered while its old incarnation's
 * leaders still move. What one controller leaves half done the next one finishes first.
 */
import type { NodeId } from "../../../platform/base/ids.js";
import type { DrainCause, FenceCause } from "../../../platform/base/events.js";
import type { EventName } from "../../../platform/world/events.js";
import type { World } from "../../../platform/world/world.js";
import {
  majorityRemainsWithout,
  decideRegister,
  fenceBlock,
  resumeInterrupted,
  REGISTER_START,
  stopBlock,
  unfenceBlock,
  type RegisterReply,
  type Registering,
} from "../decide/brokers.js";
import type { DecideContext } from "../decide/context.js";
import { clearSlowBlock } from "../decide/replica-conditions.js";
import type { DecisionLog, Outcome } from "../decision-log.js";
import type { Absence } from "../events/metadata-events.js";
import { walkPartitions, type WalkParts } from "./partition-walk.js";

export interface BrokerLifecycleHooks {
  /**
   * Called after each committed block of a fence, or of a silent or stalled broker's leaders, with what the
   * broker has to know before it is let in again.
   */
  onFenced(id: NodeId, epoch: bigint, position: bigint): void;
  onUnfenced(id: NodeId, epoch: bigint): void;
}

/**
 * Why others lead in place of a broker that is not fenced: its process is to end, its disk hangs, or it misses its
 * heartbeats. "unheard": it has sent none to this controller yet, so that it may still rely on a response of the last
 * one.
 */
type StopReason = "ends" | "hangs" | "silent" | "unheard";

const STOPPED: { readonly [why in StopReason]: { readonly event: EventName; readonly text: string } } = {
  ends: { event: "broker-drained-of-leaders", text: "broker is stopping: leadership moved" },
  hangs: { event: "broker-disk-stalled", text: "broker's disk is unresponsive: leadership moved" },
  silent: { event: "broker-silent", text: "broker missed heartbeats: leadership moved" },
  unheard: {
    event: "broker-silent",
    text: "broker missed heartbeats: leadership moved, except for coordinator partitions",
  },
};

const DRAIN_CAUSES: { readonly [why in StopReason]: DrainCause } = {
  ends: "stopped",
  hangs: "disk-stalled",
  silent: "silence",
  unheard: "silence",
};

/** Why a broker is fenced, as the log says it. */
const FENCED = {
  refused: "refused",
  silence: "silence",
  stopped: "stopped",
  "session-expired": "its session with ZooKeeper has ended",
} as const;

export class BrokerLifecycle implements WalkParts {
  /** Why brokers are away, for the events of the batches that follow from that. */
  readonly absences = new Map<NodeId, Absence>();
  readonly #lanes = new Lanes();
  readonly #fencing = new Set<NodeId>();
  /** How often this controller has become the active one, or ceased to be. */
  #turns = 0;

  /** @param blockPartitions partitions that are decided at once */
  constructor(
    readonly world: World,
    readonly log: DecisionLog,
    readonly context: DecideContext,
    readonly blockPartitions: number,
    readonly hooks: BrokerLifecycleHooks,
  ) {}

  begin(): void {
    this.#turns++;
    this.#fencing.clear();
    this.absences.clear();
    this.#resumeInterrupted();
  }

  end(): void {
    this.#turns++;
  }

  /** Plain data: brokers that are being fenced, and how many have something under way. */
  inspect() {
    return { fencing: [...this.#fencing].sort((a, b) => a - b), lanes: this.#lanes.busy };
  }

  /** Answers once it is registered, after the end of everything that an earlier incarnation led. */
  register(broker: Registering): Promise<Outcome<RegisterReply>> {
    return this.#lanes.run(broker.nodeId, async () => {
      const secret = Buffer.from(this.world.random.bytes(24)).toString("base64url");
      const leads = this.#leading();
      this.absences.set(broker.nodeId, { kind: "broker-fenced", cause: this.#whyAgain(broker) });
      for (let at = REGISTER_START; ;) {
        if (!leads()) return { ok: false, leader: this.log.standing.leader, unknown: false };
        const outcome = await this.log.decide((image) =>
          decideRegister(image, broker, secret, at, this.blockPartitions, this.context),
        );
        if (!outcome.ok || !outcome.reply.ok || outcome.reply.again === null) return outcome;
        at = outcome.reply.again;
      }
    });
  }

  /**
   * Lets a broker lead that was fenced, or had given up its leaders. True once it is unfenced; its partitions get
   * their leaders meanwhile.
   *
   * @param isDue asked when its turn comes: it may have been fenced again while this waited
   */
  unfence(id: NodeId, epoch: bigint, isDue: () => boolean): Promise<boolean> {
    return new Promise((resolve) => {
      const leads = this.#leading();
      const unfencing = this.#lanes.run(id, async () => {
        const known = this.log.newest?.broker(id);
        const due = leads() && known?.epoch === epoch && isDue();
        if (due && (known.fenced || known.stopping)) {
          this.absences.delete(id);
          let logged = false;
          // Once begun it goes on without a session: a fence that is wanted meanwhile is what ends it.
          const goesOn = () => leads() && !this.#fencing.has(id);
          await walkPartitions(this, id, goesOn, unfenceBlock, () => {
            if (!logged) {
              this.hooks.onUnfenced(id, epoch);
              this.world.logger.info(
                { event: known.fenced ? "broker-unfenced" : "broker-resumed", broker: id, epoch },
                known.fenced ? "broker unfenced" : "broker is eligible for leadership again",
              );
            }
            logged = true;
            resolve(true);
          });
        }
        resolve(due && !known.fenced);
      });
      this.world.own(unfencing, `unfencing broker ${id}`);
    });
  }

  /**
   * @param isDue asked when its turn comes: a broker that was silent may have been heard again while this waited
   * @param silentMs since its last sign, where that is why
   * @returns the position of the last batch that moved its leaders away; null when they have not all moved: ask again
   */
  stop(id: NodeId, why: StopReason, isDue: () => boolean = () => true, silentMs?: number): Promise<bigint | null> {
    const leads = this.#leading();
    return this.#lanes.run(id, async () => {
      if (!isDue()) return null;
      this.absences.set(id, { kind: "broker-drained", cause: DRAIN_CAUSES[why], ...silence(silentMs) });
      const moved = await walkPartitions(
        this,
        id,
        () => leads() && !this.#fencing.has(id),
        (image, _, turn, context) =>
          why === "ends" || majorityRemainsWithout(image, id)
            ? stopBlock(image, id, turn, context, why === "unheard" ? "ordinary" : "all")
            : { records: [], next: null },
        (position) => {
          const epoch = this.log.newest?.broker(id)?.epoch;
          if (why !== "ends" && epoch !== undefined) this.hooks.onFenced(id, epoch, position);
        },
      );
      const standing = await this.log.decide((image) => ({
        records: [],
        reply: image.broker(id)?.stopping === true,
      }));
      if (!moved.ok || !standing.ok || !standing.reply) return null;
      this.world.logger.info({ event: STOPPED[why].event, broker: id }, STOPPED[why].text);
      return moved.position ?? standing.position;
    });
  }

  fence(id: NodeId, epoch: bigint, cause: keyof typeof FENCED, silentMs?: number): void {
    if (this.#fencing.has(id)) return;
    this.#fencing.add(id);
    const leads = this.#leading();
    const fencing = this.#lanes.run(id, async () => {
      const known = this.log.newest?.broker(id);
      if (leads() && known?.epoch === epoch && !known.fenced) {
        this.absences.set(id, { kind: "broker-fenced", cause, ...silence(silentMs) });
        const how = FENCED[cause];
        let logged = false;
        await walkPartitions(this, id, leads, fenceBlock, (position) => {
          this.hooks.onFenced(id, epoch, position);
          const level = how === "stopped" ? "info" : "warn"; // a clean stop is no trouble
          if (!logged) this.world.logger[level]({ event: "broker-fenced", broker: id, epoch, how }, "broker fenced");
          logged = true;
        });
      }
      if (leads()) this.#fencing.delete(id);
    });
    this.world.own(fencing, `fencing broker ${id}`);
  }

  clearSlow(id: NodeId): void {
    this.world.own(walkPartitions(this, id, this.#leading(), clearSlowBlock), `clearing conditions of broker ${id}`);
  }

  /** Why a registration ends the one before it. */
  #whyAgain({ nodeId, incarnation, lost }: Registering): FenceCause {
    if (lost.length > 0) return "data-lost";
    return this.log.newest?.broker(nodeId)?.incarnation === incarnation ? "session-expired" : "restarted";
  }

  #resumeInterrupted(): void {
    const leads = this.#leading();
    let before: Promise<unknown> = this.world.clock.yield();
    for (const { id } of this.log.newest?.brokers() ?? []) {
      const turn = before;
      before = this.#lanes.run(id, async () => {
        await turn; // one after the other, or all these first blocks would be one long turn
        await walkPartitions(this, id, leads, resumeInterrupted);
      });
    }
    this.world.own(before, "finishing what the last controller had begun");
  }

  /** @returns whether this controller has been the active one without a break since this call */
  #leading(): () => boolean {
    const since = this.#turns;
    return () => since === this.#turns;
  }
}

function silence(ms: number | undefined): { readonly silentMs?: number } {
  return ms === undefined ? {} : { silentMs: Math.round(ms) };
}

/** Runs the work for each broker one piece at a time. */
export class Lanes {
  readonly #last = new Map<NodeId, Promise<unknown>>();

  /** Runs `work` once all that was asked for this broker before is done. Work that fails halts the node. */
  run<T>(id: NodeId, work: () => Promise<T>): Promise<T> {
    const before = this.#last.get(id);
    const mine = before === undefined ? work() : before.then(work);
    this.#last.set(id, mine);
    return mine.finally(() => {
      if (this.#last.get(id) === mine) this.#last.delete(id);
    });
  }

  get busy(): number {
    return this.#last.size;
  }
}
