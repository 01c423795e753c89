/**
 * The assignor `uniform`: all members get the same number of partitions, give or take one, as far as their
 * subscriptions allow, and as few partitions as possible move.
 *
 * First each class of members gets its share of each topic (subscription-shares.ts), then that is divided among its
 * members. With equal subscriptions there is one class, and the time is linear in members and partitions.
 */
import { assert } from "../../../../platform/base/assert.js";
import type { Uuid } from "../../../../platform/base/branded-id-types.js";
import type { Partitions } from "../partition-sets.js";
import { type AssignedMember, type AssignorInput, AssignorState, UNASSIGNED } from "./assignor.js";
import { balanceShares } from "./subscription-shares.js";

/**
 * A member's partitions during the assignment. They are removed from the end, which holds the topic with the most
 * partitions.
 */
interface Hand {
  readonly member: AssignedMember;
  readonly held: number[]; // Partition indexes in the `AssignorState`.
  changed: boolean;
}

export function uniform(input: AssignorInput): ReadonlyMap<string, Partitions> {
  const board = new AssignorState(input);
  const hands = input.classes.map(({ members }, i) => {
    const wanted = new Uint8Array(board.topicIds.length);
    for (const topic of board.wants[i] ?? []) wanted[topic] = 1;
    return members.map((member, nth) => takeBefore(member, nth, board, wanted, i));
  });
  if (input.classes.length > 1) {
    const shares = balanceShares(input.classes, board);
    hands.forEach((some, i) => giveBack(some, shares.surplus(i), board));
    shares.fill();
  } else for (const topic of board.wants[0] ?? []) board.classOf.fill(0, board.first[topic], board.first[topic + 1]);
  const targets = new Map<string, Partitions>();
  const free = freeByClass(hands, board);
  hands.forEach((some, i) => {
    divide(some, free[i] ?? []);
    for (const hand of some) targets.set(hand.member.id, hand.changed ? targetOf(hand, board) : hand.member.before);
  });
  return targets;
}

/** Each member begins with its last target, without partitions that no longer exist or that it is not subscribed to. */
function takeBefore(
  member: AssignedMember,
  nth: number,
  board: AssignorState,
  wanted: Uint8Array,
  classIndex: number,
): Hand {
  const hand: Hand = { member, held: [], changed: false };
  const topics = [...member.before];
  let max = 0;
  for (const [, partitions] of topics) max = Math.max(max, partitions.length);
  for (let i = 0; i < max; i++) {
    for (let j = 0; j < topics.length; j++) {
      // Each member starts at a different topic, so that they do not all lose partitions of the same topic.
      const [topicId, partitions] = topics[(nth + j) % topics.length] as (typeof topics)[0];
      const partition = partitions[i];
      if (partition === undefined) continue;
      const number = board.numberOf(topicId, partition);
      if (board.classOf[number] === UNASSIGNED && wanted[board.topicOf[number] as number] === 1) {
        board.classOf[number] = classIndex;
        hand.held.push(number);
      } else hand.changed = true;
    }
  }
  return hand;
}

/** Unassigns a class's surplus partitions of each topic, starting with the most loaded members. */
function giveBack(hands: readonly Hand[], surplus: Int32Array, board: AssignorState): void {
  let left = surplus.reduce((sum, count) => sum + count, 0);
  if (left === 0) return;
  const largest = [...hands].sort((a, b) => b.held.length - a.held.length);
  for (let level = largest[0]?.held.length ?? 0; level > 0 && left > 0; level--) {
    for (const hand of largest) {
      if (hand.held.length < level || left === 0) break;
      const at = hand.held.findLastIndex((number) => (surplus[board.topicOf[number] as number] as number) > 0);
      const [number] = at < 0 ? [] : hand.held.splice(at, 1);
      if (number === undefined) continue;
      hand.changed = true;
      left--;
      (surplus[board.topicOf[number] as number] as number)--;
      board.classOf[number] = UNASSIGNED;
    }
  }
}

/** Partitions that are assigned to a class, but to none of its members yet. */
function freeByClass(hands: readonly (readonly Hand[])[], board: AssignorState): readonly number[][] {
  const held = new Uint8Array(board.classOf.length);
  for (const some of hands) for (const hand of some) for (const number of hand.held) held[number] = 1;
  const free = hands.map((): number[] => []);
  board.classOf.forEach((classIndex, number) => held[number] === 0 && free[classIndex]?.push(number));
  return free;
}

/**
 * Each member of a class keeps partitions up to its quota. The rest are assigned round robin, which also spreads each
 * topic across members.
 */
function divide(hands: readonly Hand[], free: number[]): void {
  const total = hands.reduce((sum, { held }) => sum + held.length, free.length);
  const min = Math.floor(total / hands.length);
  // The number of members that get one extra partition. Members that already have it take priority.
  let larger = total % hands.length;
  const parts = hands.map(({ held }) => (held.length > min && larger > 0 ? (larger--, min + 1) : min));
  let short: { readonly hand: Hand; readonly part: number }[] = [];
  hands.forEach((hand, i) => {
    const part = parts[i] === min && hand.held.length <= min && larger > 0 ? (larger--, min + 1) : (parts[i] ?? min);
    if (hand.held.length > part) {
      free.push(...hand.held.splice(part));
      hand.changed = true;
    } else if (hand.held.length < part) short.push({ hand, part });
  });
  free.sort((a, b) => a - b);
  let next = 0;
  for (const number of free) {
    if (next === short.length) {
      short = short.filter(({ hand, part }) => hand.held.length < part);
      next = 0;
    }
    const hand = short[next++]?.hand;
    assert(hand !== undefined, "parts add up to what the class has");
    hand.held.push(number);
    hand.changed = true;
  }
}

function targetOf({ held }: Hand, { topicIds, topicOf, first }: AssignorState): Partitions {
  held.sort((a, b) => a - b);
  const target = new Map<Uuid, number[]>();
  let topic = UNASSIGNED;
  let partitions: number[] = [];
  for (const number of held) {
    if (topicOf[number] !== topic) {
      topic = topicOf[number] as number;
      target.set(topicIds[topic] as Uuid, (partitions = []));
    }
    partitions.push(number - (first[topic] as number));
  }
  return target;
}
