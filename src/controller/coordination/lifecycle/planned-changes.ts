/**
 * Commits decisions that may take leadership from a healthy broker: preferred elections and reassignments. Such a
 * leader may have acknowledged acks=1 records that its successor lacks, so it is asked to drain first.
 *
 *   decide ──moves a leader──▶ "drain" ──▶ leader holds acks=1 requests ──"drained"──▶ decide again ──▶ release
 *
 * A leader that does not answer stays too: it may only be paused, and the failure detector replaces it otherwise. One
 * of an older build cannot drain, and is simply replaced.
 *
 * Before a replica is removed without a replacement, the next leader is asked in the same way if it awaits a repair.
 */
import type { NodeId } from "../../../platform/base/branded-id-types.js";
import { within } from "../../../platform/world/promise-timeout.js";
import type { World } from "../../../platform/world/world.js";
import type { ClusterImage } from "../../metadata/image-implementation.js";
import { REPLICA_REPAIR_LEVEL, type MetadataRecord } from "../../metadata/records.js";
import type { ControllerResponse, DrainRequest, RequestOf } from "../broker-controller-messages.js";
import type { LeaderMove, TopicIdPartition } from "../broker-facing-interface.js";
import { isAlive, laggingMessage, removalMessage, type Decision } from "../decide/context.js";
import { onlyRemoves } from "../decide/reassign.js";
import type { DecisionLog, Outcome } from "../metadata-storage-interface.js";

/** A change that nobody waits for holds producers only briefly, because it is tried again. */
export const DRAIN_MS = { command: 5_000, background: 1_000 };
/** The time for the messages, in addition to the drain. */
const ANSWER_MS = 2_000;
/** How often a leader without a session is looked up again. It registers soon after a controller change. */
const SESSION_POLL_MS = 50;
/** Another change can make a decision choose other leaders after a drain. */
const ROUNDS_MAX = 3;

interface Move extends LeaderMove {
  /** The broker that is asked. */
  readonly leader: NodeId;
}

/** One instance per broker session. A broker releases its held requests when it loses the session. */
export interface DrainChannel {
  sendDrain(request: DrainRequest): void;
}

interface Asked {
  readonly leader: NodeId;
  readonly onDrained: (lagging: readonly LeaderMove[]) => void;
  readonly decided: Promise<Outcome<unknown>>;
}

/** @param isLagging whether a drain of this partition has failed, so that the decision can leave it out */
type Decide<Reply> = (image: ClusterImage, isLagging?: (partition: TopicIdPartition) => boolean) => Decision<Reply>;

export class PlannedChanges {
  readonly #asked = new Map<number, Asked>();
  #token = 0;

  constructor(
    readonly world: World,
    readonly log: DecisionLog,
    readonly channelTo: (broker: NodeId) => DrainChannel | undefined,
  ) {}

  /** Like `DecisionLog.decide`, but may run the decision several times. Commits nothing if a successor lags. */
  async decide<Reply>(decide: Decide<Reply>, withinMs = DRAIN_MS.command): Promise<Outcome<Reply>> {
    const drained = new Map<string, DrainChannel>();
    const isDrained = (move: Move) =>
      drained.has(keyOf(move)) && drained.get(keyOf(move)) === this.channelTo(move.leader);
    const lagging = new Set<string>();
    const tokens: number[] = [];
    let release: (outcome: Outcome<Reply>) => void = () => undefined;
    const decided = new Promise<Outcome<Reply>>((resolve) => (release = resolve));
    const finish = (outcome: Outcome<Reply>) => {
      release(outcome);
      for (const token of tokens) this.#asked.delete(token);
      return outcome;
    };
    for (let round = 1; ; round++) {
      let moves: readonly Move[] = [];
      const outcome = await this.log.decide((image) => {
        const decision = decide(image, (partition) => lagging.has(nameOf(partition)));
        moves = movesIn(image, decision.records).filter((move) => lagging.has(nameOf(move)) || !isDrained(move));
        return moves.length === 0 ? decision : { ...decision, records: [] };
      });
      const [first] = moves;
      if (!outcome.ok || first === undefined) return finish(outcome);
      const failed = moves.find((move) => lagging.has(nameOf(move)));
      if (failed !== undefined || round === ROUNDS_MAX) {
        finish(outcome);
        return this.#rejection(failed ?? first);
      }
      const asking = [...new Set(moves.map(({ leader }) => leader))].map(async (leader) => {
        const own = moves.filter((move) => move.leader === leader);
        const request = { kind: "drain", token: ++this.#token, moves: own, withinMs } as const;
        tokens.push(request.token);
        const channel = await this.#channel(leader);
        for (const move of channel === undefined ? own : await this.#ask(leader, channel, request, decided))
          lagging.add(nameOf(move));
        if (channel !== undefined) for (const move of own) drained.set(keyOf(move), channel);
      });
      await Promise.all(asking);
    }
  }

  /** Responds once the change is decided, with the metadata position that shows the result. */
  async onDrained(from: NodeId, { token, lagging }: RequestOf<"drained">): Promise<ControllerResponse> {
    const asked = this.#asked.get(token);
    if (asked?.leader !== from) return { kind: "confirm", ok: false };
    asked.onDrained(lagging);
    const outcome = await asked.decided;
    return outcome.ok ? { kind: "confirm", ok: true, position: outcome.position } : { kind: "confirm", ok: false };
  }

  async #channel(leader: NodeId): Promise<DrainChannel | undefined> {
    for (let waitedMs = 0; waitedMs < ANSWER_MS && this.channelTo(leader) === undefined; waitedMs += SESSION_POLL_MS)
      await this.world.clock.sleep(SESSION_POLL_MS);
    return this.channelTo(leader);
  }

  /** @returns the moves whose successor is not known to have caught up */
  #ask(leader: NodeId, channel: DrainChannel, request: DrainRequest, decided: Asked["decided"]) {
    const answer = new Promise<readonly LeaderMove[]>((onDrained) =>
      this.#asked.set(request.token, { leader, onDrained, decided }),
    );
    channel.sendDrain(request);
    return within(this.world.clock, request.withinMs + ANSWER_MS, answer, request.moves);
  }

  #rejection({ topicId, partition, successor, isRemoval }: Move): Outcome<never> {
    const name = `${this.log.image.topicById(topicId)?.name}-${partition}`;
    const message = (isRemoval === true ? removalMessage : laggingMessage)(name, successor);
    return { ok: false, leader: this.log.standing.leader, unknown: true, message };
  }
}

const nameOf = ({ topicId, partition }: TopicIdPartition) => `${topicId}/${partition}`;
const keyOf = (move: Move) => `${nameOf(move)} ${move.leader} ${move.successor}`;

function movesIn(image: ClusterImage, records: readonly MetadataRecord[]): readonly Move[] {
  const canAnswer = (id: NodeId) => isAlive(image, id) && (image.broker(id)?.features.max ?? 0) >= REPLICA_REPAIR_LEVEL;
  return records.flatMap((record) => {
    if (record.kind !== "partitions-changed" && record.kind !== "partitions-reassigned") return [];
    const { topicId } = record;
    return record.rows.flatMap((row) => {
      const { index: partition, leader: successor } = row;
      const p = image.topicById(topicId)?.partition(partition) ?? null;
      if (p === null || successor === null) return [];
      const moves: Move[] = [];
      if (p.leader !== null && p.leader !== successor) moves.push({ topicId, partition, leader: p.leader, successor });
      if ("removing" in row && onlyRemoves(p, row))
        moves.push({ topicId, partition, leader: successor, successor, isRemoval: true });
      return moves.filter(({ leader }) => canAnswer(leader));
    });
  });
}
