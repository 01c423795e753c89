/**
 * Registers, fences, unfences and stops brokers. Their partitions are updated in blocks, so that even 100,000
 * partitions do not delay other requests. Operations are serialized per broker, so a broker cannot register while
 * leadership is still moving off its old incarnation. A new controller first completes interrupted operations.
 */
import type { NodeId } from "../../../platform/base/branded-id-types.js";
import type { DrainCause, FenceCause } from "../../../platform/base/cluster-event-types.js";
import type { EventName } from "../../../platform/world/log-event-names.js";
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
} from "../decide/broker-lifecycle-records.js";
import type { DecideContext } from "../decide/context.js";
import { clearSlowBlock } from "../decide/replica-disk-conditions.js";
import type { DecisionLog, Outcome } from "../metadata-storage-interface.js";
import type { Absence } from "../events/events-from-metadata-changes.js";
import { walkPartitions, type WalkParts } from "./batched-partition-updates.js";

export interface BrokerLifecycleHooks {
  /**
   * Called after each committed batch that fences a broker or moves leadership off an unresponsive or stalled broker.
   * The broker must apply the metadata up to `position` before it is unfenced.
   */
  onFenced(id: NodeId, epoch: bigint, position: bigint): void;
  onUnfenced(id: NodeId, epoch: bigint): void;
}

/**
 * Why leadership moves off an unfenced broker: it is shutting down, its disk has stalled, or it has missed heartbeats.
 * An "unheard" broker has never contacted this controller, and may still hold a lease from the previous one.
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

/** The log text for each cause of fencing. */
const FENCED = {
  refused: "refused",
  silence: "silence",
  stopped: "stopped",
  "session-expired": "its session with ZooKeeper has ended",
} as const;

export class BrokerLifecycle implements WalkParts {
  /** The reason why each broker was fenced or drained, which is attached to the resulting events. */
  readonly absences = new Map<NodeId, Absence>();
  readonly #queues = new BrokerQueues();
  readonly #fencing = new Set<NodeId>();
  /** Incremented whenever this controller becomes active or inactive. */
  #turns = 0;

  /** @param blockPartitions the maximum number of partitions to update in one metadata batch */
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

  /** Returns the brokers that are being fenced, and the number of brokers with an operation in progress. */
  inspect() {
    return { fencing: [...this.#fencing].sort((a, b) => a - b), busyBrokers: this.#queues.busy };
  }

  /** Ends all leadership of the broker's previous incarnation, and resolves once the registration is committed. */
  register(broker: Registering): Promise<Outcome<RegisterReply>> {
    return this.#queues.run(broker.nodeId, async () => {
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
   * Makes a fenced or drained broker eligible for leadership. Resolves with true once it is unfenced, while elections
   * for its partitions continue in the background.
   *
   * @param isDue checked when the queued operation starts, since the broker may have been fenced again
   */
  unfence(id: NodeId, epoch: bigint, isDue: () => boolean): Promise<boolean> {
    return new Promise((resolve) => {
      const leads = this.#leading();
      const unfencing = this.#queues.run(id, async () => {
        const known = this.log.newest?.broker(id);
        const due = leads() && known?.epoch === epoch && isDue();
        if (due && (known.fenced || known.stopping)) {
          this.absences.delete(id);
          let logged = false;
          // Once started, unfencing continues even without a session, until the broker is to be fenced again.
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
   * Moves leadership off a broker.
   * @param isDue checked when the queued operation starts, since a heartbeat may have arrived in the meantime
   * @param silentMs how long the broker has been unresponsive, if that is the reason
   * @returns the position of the last batch of leader changes, or null if the move is incomplete and must be retried
   */
  stop(id: NodeId, why: StopReason, isDue: () => boolean = () => true, silentMs?: number): Promise<bigint | null> {
    const leads = this.#leading();
    return this.#queues.run(id, async () => {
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
    const fencing = this.#queues.run(id, async () => {
      const known = this.log.newest?.broker(id);
      if (leads() && known?.epoch === epoch && !known.fenced) {
        this.absences.set(id, { kind: "broker-fenced", cause, ...silence(silentMs) });
        const how = FENCED[cause];
        let logged = false;
        await walkPartitions(this, id, leads, fenceBlock, (position) => {
          this.hooks.onFenced(id, epoch, position);
          const level = how === "stopped" ? "info" : "warn"; // a clean shutdown needs no warning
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

  /** Returns the reason why this registration replaces the broker's previous one. */
  #whyAgain({ nodeId, incarnation, lost }: Registering): FenceCause {
    if (lost.length > 0) return "data-lost";
    return this.log.newest?.broker(nodeId)?.incarnation === incarnation ? "session-expired" : "restarted";
  }

  #resumeInterrupted(): void {
    const leads = this.#leading();
    let before: Promise<unknown> = this.world.clock.yield();
    for (const { id } of this.log.newest?.brokers() ?? []) {
      const turn = before;
      before = this.#queues.run(id, async () => {
        await turn; // one broker at a time, to avoid blocking the event loop
        await walkPartitions(this, id, leads, resumeInterrupted);
      });
    }
    this.world.own(before, "finishing what the last controller had begun");
  }

  /** @returns a function that checks whether this controller has remained active since this call */
  #leading(): () => boolean {
    const since = this.#turns;
    return () => since === this.#turns;
  }
}

function silence(ms: number | undefined): { readonly silentMs?: number } {
  return ms === undefined ? {} : { silentMs: Math.round(ms) };
}

/** One serial task queue per broker. */
class BrokerQueues {
  readonly #last = new Map<NodeId, Promise<unknown>>();

  /** Runs `work` after all earlier tasks for this broker have finished. A failed task halts the node. */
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
