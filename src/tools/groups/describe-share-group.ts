/**
 * `kontiki groups describe` for a share group: reads its offsets from the coordinator, and its in-flight records from
 * the partition leaders.
 */
import { counted } from "../../platform/base/plurals.js";
import { type Cell, table } from "../../platform/base/terminal-table.js";
import { durationText } from "../../platform/format/durations.js";
import { named, someNames } from "../../platform/format/lists.js";
import { type GroupDescription, ownersOf, releasedName } from "../../client/admin/groups.js";
import {
  describeHeld,
  describeShareGroupOffsets,
  type HeldRange,
  openGivenUp,
} from "../../client/admin/share-groups.js";
import { withConnections, withCoordinator } from "../../client/cluster/cluster-client.js";
import { nullOnError } from "../../client/cluster/errors.js";
import { concurrentFlatMap } from "../../client/cluster/concurrent-flat-map.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { byPartition, partitionKey, partitionOf } from "../../client/cluster/topic-partition.js";
import { commandOn } from "../common/suggested-commands.js";
import type { CommandResult } from "../common/command-result.js";
import { givenUpText, type OpenGivenUp, sumGivenUp } from "./share-discarded-record-totals.js";
import { knownBounds } from "./lag.js";
import { membersData } from "./format-members.js";

/** The maximum number of in-flight ranges in the text output. `--json` includes all of them. */
const RANGES_SHOWN = 20;

export async function describeShareGroup(
  client: KafkaClient,
  group: string,
  membership: GroupDescription,
): Promise<CommandResult> {
  const stored = await withCoordinator(client, group, (at) => describeShareGroupOffsets(at, group));
  const positions = new Map(stored.map((one) => [partitionKey(one), one]));
  const owners = ownersOf(membership);
  const topicPartitions = [...new Set([...positions.keys(), ...owners.keys()])].map(partitionOf).sort(byPartition);
  const [bounds, inFlight] = await Promise.all([knownBounds(client, topicPartitions), heldAtLeaders(client, group)]);
  const partitions = topicPartitions.map((topicPartition) => {
    const key = partitionKey(topicPartition);
    const [position, held, log] = [positions.get(key), inFlight.partitions.get(key), bounds.get(key)];
    const ranges = held?.ranges ?? (inFlight.unknown === null ? [] : null);
    // The leader has not loaded the share-partition: no records are acquired, but some deliveries may have failed.
    const isUnloaded = held === undefined && ranges !== null && (position?.lag ?? 0) > 0;
    const count = (...states: readonly string[]) =>
      ranges?.reduce((sum, one) => sum + (states.includes(one.state) ? one.last - one.first + 1 : 0), 0) ?? null;
    const startOffset = held?.startOffset ?? position?.offset ?? null;
    const lag = held?.lag ?? position?.lag ?? null;
    return {
      ...topicPartition,
      startOffset,
      start: log?.start ?? null,
      end: log?.end ?? null,
      lag: lag === null || log === undefined ? lag : Math.min(lag, log.end - log.start), // Exclude deleted records.
      held: count("held"),
      waiting: isUnloaded ? null : count("waiting", "archiving"),
      givenUp: position?.givenUp == null ? null : openGivenUp(position.givenUp),
      deliveryLimit: held?.deliveryLimit ?? null,
      deadLetterObstacle: held?.deadLetterObstacle ?? null,
      members: (owners.get(key) ?? []).map(({ name }) => name),
      ranges,
    };
  });
  const rows = partitions.map((one) => [
    ...[one.topic, one.partition, one.startOffset ?? "-", one.end ?? "-", one.lag ?? "-"],
    ...[one.held ?? "-", one.waiting ?? "-", one.members.length, one.givenUp?.count ?? "-"],
  ]);
  const { state, members } = membership;
  const unread = partitions.filter(({ startOffset }) => startOffset === null).length;
  const unloaded = partitions.filter(({ held, waiting }) => held !== null && waiting === null).map(partitionKey);
  const notes = [
    ...givenUpNotes(group, sumGivenUp(stored)),
    ...(unloaded.length === 0
      ? []
      : [`failed deliveries in ${someNames(unloaded)} are unknown until a member fetches from the partition`]),
    ...[...new Set(partitions.flatMap((one) => one.deadLetterObstacle ?? []))].map(
      (why) => `dead letters are not written: ${why}`,
    ),
    ...(inFlight.unknown === null ? [] : [inFlight.unknown]),
    ...(unread === 0
      ? []
      : [`no start offset is stored for ${counted(unread, "partition")}: the group's share.auto.offset.reset applies`]),
  ];
  const text = [
    `${group}  ${state ?? "members unknown"}  share group, ${counted(members.length, "member")}`,
    table(["TOPIC", "PARTITION", "START OFFSET", "END", "LAG", "HELD", "WAITING", "MEMBERS", "GIVEN UP"], rows),
    ...rangesText(partitions),
    ...(notes.length === 0 ? [] : ["", ...notes.map((one) => `note: ${one}`)]),
  ].join("\n");
  const released = partitions.map((one) => {
    return { ...one, members: one.members.map(releasedName), ranges: one.ranges?.map(withReleasedName) ?? null };
  });
  return { text, data: { group, type: "share", state, members: membersData(members), partitions: released } };
}

export const withReleasedName = <Row extends { readonly member: string | null }>(row: Row): Row => ({
  ...row,
  member: row.member && releasedName(row.member),
});

function givenUpNotes(group: string, open: OpenGivenUp): readonly string[] {
  if (open.count === 0) return [];
  const advice =
    open.dropped === 0
      ? `"${commandOn("dead-letters list", group)}" shows them`
      : `"${commandOn("explain group", group)}" shows what to do`;
  return [`the group has discarded ${givenUpText(open)}; ${advice}`];
}

interface PartitionRanges {
  readonly topic: string;
  readonly partition: number;
  readonly deliveryLimit: number | null;
  readonly ranges: readonly HeldRange[] | null;
}

/** Formats the in-flight ranges, sorted by descending failure count and then by how long they have been held. */
function rangesText(partitions: readonly PartitionRanges[]): readonly string[] {
  const all = partitions
    .flatMap((of) => (of.ranges ?? []).map((one) => ({ of, ...one })))
    .sort((a, b) => b.failures - a.failures || (b.heldMs ?? 0) - (a.heldMs ?? 0));
  if (all.length === 0) return [];
  const time = (ms: number | null): Cell => (ms === null ? "-" : { figure: durationText(ms) });
  const rows = all
    .slice(0, RANGES_SHOWN)
    .map(({ of, first, last, ...one }) => [
      ...[of.topic, of.partition, { figure: first === last ? `${first}` : `${first}-${last}` }, one.state],
      ...[{ figure: `${one.failures} of ${of.deliveryLimit}` }, time(one.heldMs), time(one.lockLeftMs)],
      one.member === null ? "-" : `${one.member} ${one.memberId}`,
    ]);
  const head = ["TOPIC", "PARTITION", "OFFSETS", "STATE", "FAILED", "HELD FOR", "LOCK LEFT", "MEMBER"];
  const more = all.length - rows.length;
  return ["", table(head, rows), ...(more > 0 ? [`and ${more} more; --json lists all of them`] : [])];
}

/** Reads the in-flight records from all leaders. `unknown` explains why the result may be incomplete. */
function heldAtLeaders(client: KafkaClient, group: string) {
  return withConnections(client, async ({ clients, cluster }) => {
    const isKontiki = [...clients.values()].some(({ broker }) => broker.greeting.state !== null);
    const silent = new Set(cluster.brokers.filter((one) => !one.isFenced).map((one) => one.brokerId));
    const found = await concurrentFlatMap(clients, async ([id, broker]) => {
      const held = await nullOnError(describeHeld(broker, group));
      if (held !== null) silent.delete(id);
      return held ?? [];
    });
    const unknown = !isKontiki
      ? "only Kontiki brokers report in-flight records"
      : silent.size > 0
        ? `the in-flight records on ${named("broker", [...silent])} are unknown: "kontiki status" shows the state of each broker`
        : null;
    return { partitions: new Map(found.map((one) => [partitionKey(one), one])), unknown };
  });
}
