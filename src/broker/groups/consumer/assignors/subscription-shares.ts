/**
 * Computes how many partitions of each topic each member class gets. A class consists of members with the same
 * subscription. Partitions move between classes, along chains of common topics, until no move improves the balance.
 */
import { MinHeap } from "../../../../platform/base/min-heap.js";
import { type AssignorState, type MemberClass, UNASSIGNED } from "./assignor.js";

/**
 * The maximum number of (class, topic) pairs to visit. A few hundred distinct subscriptions stay below the limit.
 * Thousands of overlapping subscriptions may remain slightly unbalanced.
 */
const STEPS_MAX = 500_000;

export function balanceShares(classes: readonly MemberClass[], board: AssignorState): SubscriptionShares {
  const shares = new SubscriptionShares(classes, board);
  shares.shareOut();
  shares.balance();
  return shares;
}

export class SubscriptionShares {
  /** The current (`#has`) and target (`#gets`) partition counts, indexed by topic and class. */
  readonly #has: readonly Int32Array[];
  readonly #gets: readonly Int32Array[];
  readonly #loads: Float64Array; // The total partition count of each class.
  #steps = 0;

  constructor(
    readonly classes: readonly MemberClass[],
    readonly board: AssignorState,
  ) {
    this.#loads = new Float64Array(classes.length);
    this.#has = board.topicIds.map(() => new Int32Array(classes.length));
    board.classOf.forEach((classIndex, number) => {
      const counts = this.#has[board.topicOf[number] as number];
      if (classIndex !== UNASSIGNED && counts !== undefined) this.#add(counts, classIndex, 1);
    });
    this.#gets = this.#has.map((counts) => counts.slice());
  }

  /** Assigns free partitions to the least loaded classes; topics with few subscribers come first. */
  shareOut(): void {
    const { first, wantedBy } = this.board;
    const topics = wantedBy
      .map((_, topic) => topic)
      .sort((a, b) => (wantedBy[a]?.length ?? 0) - (wantedBy[b]?.length ?? 0) || a - b);
    for (const topic of topics) {
      const counts = this.#gets[topic] as Int32Array;
      let free = (first[topic + 1] as number) - (first[topic] as number);
      const lightest = new MinHeap<number>((a, b) => this.#perMember(a) < this.#perMember(b));
      for (const one of wantedBy[topic] ?? []) {
        free -= counts[one] as number;
        lightest.push(one);
      }
      for (; free > 0; free--) {
        const one = lightest.pop();
        if (one === undefined) break; // The topic has no subscribers.
        this.#add(counts, one, 1);
        lightest.push(one);
      }
    }
  }

  balance(): void {
    const order = this.classes.map((_, i) => i);
    for (let moved = true; moved;) {
      moved = false;
      order.sort((a, b) => this.#maxMemberLoad(b) - this.#maxMemberLoad(a) || a - b);
      for (const from of order) while (this.#steps < STEPS_MAX && this.#relieve(from)) moved = true;
    }
  }

  /** How many partitions of each topic the class has to give up. */
  surplus(one: number): Int32Array {
    return Int32Array.from(this.#gets, (counts, topic) =>
      Math.max(0, ((this.#has[topic] as Int32Array)[one] as number) - (counts[one] as number)),
    );
  }

  /**
   * Assigns the free partitions to classes below their target count. Call it after all surplus partitions are released.
   */
  fill(): void {
    const { classOf, topicOf, wantedBy } = this.board;
    let topic = UNASSIGNED;
    let missing = new Int32Array(0);
    let next = 0;
    classOf.forEach((at, number) => {
      if (at !== UNASSIGNED) return;
      if (topicOf[number] !== topic) {
        topic = topicOf[number] as number;
        missing = (this.#gets[topic] as Int32Array).map(
          (gets, i) => gets - ((this.#has[topic] as Int32Array)[i] as number),
        );
        next = 0;
      }
      const wanting = wantedBy[topic] ?? [];
      while (next < wanting.length && (missing[wanting[next] as number] as number) <= 0) next++;
      const one = wanting[next];
      if (one === undefined) return;
      classOf[number] = one;
      (missing[one] as number)--;
    });
  }

  /** Moves partitions from this class along the shortest chain to the least loaded one. */
  #relieve(from: number): boolean {
    const cameFrom = new Int32Array(this.classes.length).fill(UNASSIGNED);
    const cameWith = new Int32Array(this.classes.length);
    const seen = new Uint8Array(this.board.topicIds.length);
    const reached = [from];
    let to = from;
    for (const at of reached) {
      // Breadth-first search: `reached` grows during the iteration.
      if (this.#minMemberLoad(at) < this.#minMemberLoad(to)) to = at;
      const wanted = this.board.wants[at] as Int32Array;
      this.#steps += wanted.length;
      for (const topic of wanted) {
        if (seen[topic] === 1 || (this.#gets[topic] as Int32Array)[at] === 0) continue;
        seen[topic] = 1;
        const wantedBy = this.board.wantedBy[topic] ?? [];
        this.#steps += wantedBy.length;
        for (const next of wantedBy) {
          if (next === from || cameFrom[next] !== UNASSIGNED) continue;
          cameFrom[next] = at;
          cameWith[next] = topic;
          reached.push(next);
        }
      }
    }
    if (this.#maxMemberLoad(from) - this.#minMemberLoad(to) < 2) return false;
    let count = this.#difference(from, to);
    for (let at = to; at !== from; at = cameFrom[at] as number)
      count = Math.min(count, (this.#gets[cameWith[at] as number] as Int32Array)[cameFrom[at] as number] as number);
    for (let at = to; at !== from; at = cameFrom[at] as number) {
      const counts = this.#gets[cameWith[at] as number] as Int32Array;
      this.#add(counts, cameFrom[at] as number, -count);
      this.#add(counts, at, count);
    }
    return true;
  }

  /** The number of partitions to move to equalize the load per member of both classes, at least 1. */
  #difference(from: number, to: number): number {
    const [a, b] = [this.#size(from), this.#size(to)];
    return Math.max(1, Math.floor(((this.#loads[from] as number) * b - (this.#loads[to] as number) * a) / (a + b)));
  }

  #add(counts: Int32Array, to: number, count: number): void {
    (counts[to] as number) += count;
    (this.#loads[to] as number) += count;
  }

  #size(one: number): number {
    return this.classes[one]?.members.length ?? 1;
  }

  #perMember(one: number): number {
    return (this.#loads[one] as number) / this.#size(one);
  }

  #maxMemberLoad(one: number): number {
    return Math.ceil(this.#perMember(one));
  }

  #minMemberLoad(one: number): number {
    return Math.floor(this.#perMember(one));
  }
}
