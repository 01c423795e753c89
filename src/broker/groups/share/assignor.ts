/**
 * Kafka's "simple" share group assignor. Every member gets a partition, and every partition gets a member. With more
 * members than partitions, all partitions are shared by the same number of members. Partition counts differ by at most
 * one, and members keep their previous partitions where balance allows. This holds across all partitions if all
 * subscriptions are equal, and otherwise per topic.
 */
import { assert } from "../../../platform/base/assert.js";
import { groupBy } from "../../../platform/base/group-by.js";
import type { Uuid } from "../../../platform/base/branded-id-types.js";
import { partitionsOf, type Partitions } from "../consumer/partition-sets.js";

export const ASSIGNOR = "simple";

export interface AssignedMember {
  readonly id: string;
  /** The subscribed topics, without duplicates. */
  readonly topics: readonly Uuid[];
  /** The member's previous target assignment. */
  readonly before: Partitions;
}

interface Seat {
  readonly topicId: Uuid;
  readonly partition: number;
  free: number; // How many more members can be assigned to this partition.
}

interface Hand {
  readonly member: AssignedMember;
  readonly seats: Seat[];
}

/** @param assignable the initialized partitions of the topics that any member subscribes to */
export function assignSimple(
  members: readonly AssignedMember[],
  assignable: Partitions,
): ReadonlyMap<string, Partitions> {
  const hands = members.map((member): Hand => ({ member, seats: [] }));
  const subscribers = new Map<Uuid, Hand[]>([...assignable.keys()].map((topicId) => [topicId, []]));
  for (const hand of hands) for (const topicId of hand.member.topics) subscribers.get(topicId)?.push(hand);
  if ([...subscribers.values()].every((some) => some.length === hands.length)) spread(hands, assignable);
  else
    for (const [topicId, partitions] of assignable) {
      const leastBusyFirst = (subscribers.get(topicId) ?? []).sort((a, b) => a.seats.length - b.seats.length);
      spread(leastBusyFirst, new Map([[topicId, partitions]]));
    }
  return new Map(hands.map(({ member, seats }) => [member.id, targetOf(seats)]));
}

/** Distributes the partitions among the members. If they do not divide evenly, earlier members get the extra ones. */
function spread(hands: readonly Hand[], partitions: Partitions): void {
  const count = [...partitions.values()].reduce((sum, some) => sum + some.length, 0);
  if (count === 0 || hands.length === 0) return;
  const sharing = Math.ceil(hands.length / count);
  const seats = new Map(
    [...partitions].map(([topicId, some]) => [
      topicId,
      new Map(some.map((partition): [number, Seat] => [partition, { topicId, partition, free: sharing }])),
    ]),
  );
  const min = Math.floor((sharing * count) / hands.length);
  let extras = (sharing * count) % hands.length;
  const deals = hands.map((hand) => ({ hand, had: seatsOf(hand.member.before, seats), got: new Set<Seat>() }));
  const take = (got: Set<Seat>, seat: Seat | undefined) => {
    assert(seat !== undefined, "there are as many seats as the members need");
    seat.free--;
    got.add(seat);
  };

  for (const { had, got } of deals) for (const seat of had) if (got.size < min && seat.free > 0) take(got, seat);
  for (const { had, got } of deals) {
    const seat = extras > 0 ? had.find((one) => one.free > 0 && !got.has(one)) : undefined;
    if (seat === undefined) continue;
    take(got, seat);
    extras--;
  }

  // Round robin spreads each topic across the members. If partitions are shared, `min` is 1, so no member gets a
  // partition twice.
  const open = [...seats.values()].flatMap((topic) => [...topic.values()].flatMap(timesFree)).values();
  for (let short = deals; short.length > 0;) {
    short = short.filter(({ got }) => got.size < min);
    for (const { got } of short) take(got, open.next().value);
  }
  for (const seat of open) {
    const deal = deals.find(({ got }) => got.size === min && !got.has(seat));
    assert(deal !== undefined, "more members have the least than share one partition");
    take(deal.got, seat);
  }
  for (const { hand, got } of deals) for (const seat of got) hand.seats.push(seat);
}

function timesFree(seat: Seat): readonly Seat[] {
  return new Array<Seat>(seat.free).fill(seat);
}

function seatsOf(target: Partitions, seats: ReadonlyMap<Uuid, ReadonlyMap<number, Seat>>): readonly Seat[] {
  return [...seats].flatMap(([topicId, topic]) => (target.get(topicId) ?? []).flatMap((one) => topic.get(one) ?? []));
}

function targetOf(seats: readonly Seat[]): Partitions {
  const byTopic = [...groupBy(seats, ({ topicId }) => topicId)];
  return partitionsOf(byTopic.map(([topicId, some]) => ({ topicId, partitions: some.map((one) => one.partition) })));
}
