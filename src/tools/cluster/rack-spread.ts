/** Finds partitions and quorums that depend too much on one rack. */
import { counted } from "../../platform/base/plurals.js";
import { groupBy } from "../../platform/base/group-by.js";
import { named, someNames } from "../../platform/format/lists.js";
import { partitionKey, type TopicPartition } from "../../client/cluster/topic-partition.js";
import { isRackOfMachine, rackCount, type RackedBroker, RackSpread } from "../../platform/base/rack-spread.js";
import type { Adviser } from "../common/suggested-commands.js";
import type { QuorumMember } from "../voters/voter-and-learner-status.js";
import type { BrokerInfo } from "./brokers.js";
import type { Layout } from "./partition-layout.js";

export interface SharedRack extends TopicPartition {
  readonly replicas: readonly number[];
  /** The rack of each replica. */
  readonly racks: readonly (string | null)[];
  /** Present if only these brokers, which are cordoned, could improve the spread. */
  readonly cordoned?: readonly number[];
}

/**
 * Finds partitions whose rack spread would improve if a replica moved to a live broker. Skips partitions that are being
 * reassigned, which have extra replicas.
 */
export function sharedRacks(layout: Layout, brokers: readonly BrokerInfo[]): readonly SharedRack[] {
  if (rackCount(brokers) < 2) return [];
  const racks = new RackSpread(brokers);
  const up = brokers.filter(({ state }) => state === "up");
  const byReplicas = new Map<string, SharedRack["racks"] | null>();
  return layout.flatMap(({ name: topic, partitions }) =>
    partitions.flatMap(({ replicaNodes: replicas, adding }, partition) => {
      const key = replicas.join();
      if (!byReplicas.has(key))
        byReplicas.set(key, racks.repairs(replicas, up).length === 0 ? null : replicas.map((id) => racks.of(id)));
      const found = byReplicas.get(key) ?? null;
      return found === null || adding.length > 0 ? [] : [{ topic, partition, replicas, racks: found }];
    }),
  );
}

/** Marks the partitions that a balance cannot repair. */
export function withCordons(
  shared: readonly SharedRack[],
  brokers: readonly BrokerInfo[],
  cordoned: readonly number[],
) {
  if (cordoned.length === 0) return shared;
  const [racks, up] = [new RackSpread(brokers), brokers.filter(({ state }) => state === "up")];
  return shared.map((one): SharedRack => {
    const targets = [...new Set(racks.repairs(one.replicas, up).map(({ to }) => to.id))];
    return targets.every((id) => cordoned.includes(id)) ? { ...one, cordoned: targets } : one;
  });
}

export const sharedRacksText = (count: number): string => `replicas of ${counted(count, "partition")} share a rack`;

export function sharedRacksNote(shared: readonly SharedRack[], { offer }: Adviser): string {
  const which = `${sharedRacksText(shared.length)} and can fail together: ${someNames(shared.map(partitionKey), 3)}`;
  const balance = `${offer("kontiki brokers balance")} moves them to other racks`;
  const ids = [...new Set(shared.flatMap(({ cordoned = [] }) => cordoned))].sort((a, b) => a - b);
  if (ids.length === 0) return `${which}. ${balance}`;
  const uncordon = offer(`kontiki brokers drain ${ids.join(",")} --cancel`);
  return `${which}. Add a broker in the rack of cordoned ${named("broker", ids)}, or run ${uncordon}. Then ${balance}`;
}

/** Likely mistakes in `broker.rack`. Replicas on these brokers can share a rack without being reported. */
export function rackNameNotes(brokers: readonly RackedBroker[]): readonly string[] {
  const names = new Set(brokers.flatMap(({ rack }) => rack ?? []));
  const without = brokers.filter(({ rack }) => rack === null).map(({ id }) => id);
  const similar = [...groupBy([...names], (name) => name.toLowerCase()).values()].filter(({ length }) => length > 1);
  return [
    ...(names.size > 0 && without.length > 0 ? [`no rack is set on ${named("broker", without)}`] : []),
    ...similar.map((group) => `racks ${group.join(" and ")} differ only in case`),
  ].map((finding) => `${finding}, so replicas may share a rack unnoticed: check broker.rack`);
}

/** @param emptyRacks the brokers whose `broker.rack` is set but empty, which is what {zone} gives without a label */
export function missingZoneNotes(nodes: readonly RackedBroker[], emptyRacks: readonly number[]): readonly string[] {
  const ids = nodes.filter(({ id, rack }) => (rack === null ? emptyRacks.includes(id) : isRackOfMachine(rack)));
  if (ids.length === 0 || nodes.length === 1) return [];
  const which = named(
    "node",
    ids.map(({ id }) => id),
  );
  return [
    `${which}: no zone label was found for broker.rack, so one zone may hold all replicas of a partition: see docs/operate/zones.md`,
  ];
}

/** A rack whose failure would leave the quorum without a majority. */
export interface QuorumRack {
  readonly rack: string;
  readonly voters: readonly number[];
}

/** Ignores voters whose rack is unknown, so null does not prove that the voters are spread. */
export function quorumRack(
  members: readonly Pick<QuorumMember, "id" | "role">[],
  nodes: readonly RackedBroker[],
): QuorumRack | null {
  if (rackCount(nodes) < 2) return null;
  const racks = new RackSpread(nodes);
  const all = members.filter(({ role }) => role !== "learner").map(({ id }) => id);
  for (const [rack, voters] of groupBy(all, (id) => racks.of(id)))
    if (rack !== null && voters.length > 1 && 2 * voters.length >= all.length) return { rack, voters };
  return null;
}

export function quorumRackNote({ rack, voters }: QuorumRack, { offer }: Adviser): string {
  const risk = `${named("voter", voters)} are in rack ${rack}: if it fails, the metadata quorum has no majority`;
  return `${risk}. Run a controller in each of three racks, and make those controllers the voters: see ${offer("kontiki voters set --help")}`;
}
