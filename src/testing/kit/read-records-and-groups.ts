/** Reads records and groups of a test cluster, as a client would get them. */
import { assignedTopics } from "../../broker/groups/consumer/classic-subscription-assignment-codec.js";
import type { GroupCoordinator } from "../../broker/groups/coordinator.js";
import type { ListedGroup } from "../../broker/groups/describe.js";
import { OFFSETS_TOPIC } from "../../broker/groups/offsets-topic.js";
import type { Outcome } from "../../broker/shards/coordinator-runtime.js";
import { AbortedRecords } from "../../protocol/records/aborted-records.js";
import { asBuffer, readBatchHeader } from "../../protocol/records/batch.js";
import { consumerLag } from "../../protocol/records/consumer-lag.js";
import { readRecords, type RecordView } from "../../protocol/records/record-reader.js";
import { leaderOf } from "./read-partitions.js";
import type { PartitionContent } from "./recorded-traffic-types.js";
import { partitionsOf } from "./wait-until-stable.js";
import type { SimulatedNodes } from "./simulated-nodes.js";
import type { RecordsOptions, TestRecord, GroupMember, GroupOffset, TestGroup } from "./types.js";

/** The records of a partition as a consumer gets them. */
export function recordsOf(content: PartitionContent, { isolation, encoding = "utf8" }: RecordsOptions): TestRecord[] {
  const { partition, start } = content;
  const isCommitted = isolation !== "read_uncommitted";
  const aborted = new AbortedRecords(
    content.aborted.map((transaction) => ({ ...transaction, firstOffset: BigInt(transaction.firstOffset) })),
  );
  const text = (bytes: Uint8Array | null) => (bytes === null ? null : asBuffer(bytes).toString(encoding));
  const found: TestRecord[] = [];
  for (const batch of content.batches) {
    const header = readBatchHeader(batch);
    if (isCommitted && header.baseOffset >= content.lastStable) break;
    if (header.control) for (const marker of readRecords(batch)) aborted.onMarker(header, marker);
    if (header.control || (isCommitted && aborted.hides(header))) continue;
    for (const { offset, timestamp, key, value, headers } of readRecords(batch))
      if (offset >= start)
        found.push({
          partition,
          offset,
          timestamp,
          key: text(key),
          value: text(value),
          headers: byName(headers, text),
        });
  }
  return found;
}

function byName(headers: RecordView["headers"], text: (bytes: Uint8Array | null) => string | null) {
  const values = new Map<string, (string | null)[]>();
  for (const { key, value } of headers) values.set(key, [...(values.get(key) ?? []), text(value)]);
  return Object.fromEntries([...values].map(([key, all]) => [key, all.length === 1 ? (all[0] ?? null) : all]));
}

const WHAT = "groups";
const ANY_OFFSETS = { requireStable: false, member: { memberId: null, epoch: -1 } };

/**
 * Reads groups with their members, offsets and lag from their coordinators, sorted by id. Waits for any coordinator
 * failover in progress.
 */
export async function readGroups(nodes: SimulatedNodes): Promise<TestGroup[]> {
  const leaders = () =>
    [...partitionsOf(nodes.image)].flatMap(({ name, partition }) =>
      name === OFFSETS_TOPIC ? [leaderOf(nodes, partition)?.broker] : [],
    );
  await nodes.expect(
    `${WHAT}: no coordinator is available`,
    () =>
      nodes.running.length > 0 &&
      leaders().every(
        (broker) => broker?.isReady() === true && broker.services.groups.inspect().every((shard) => shard.loaded),
      ),
  );
  const coordinators = [...new Set(leaders())].flatMap((broker) => broker?.services.groups ?? []);
  const read = coordinators.map(async (coordinator) => {
    const listed = valueOf(await coordinator.list({ states: [], types: [] }));
    return Promise.all(listed.map((group) => readGroup(nodes, coordinator, group)));
  });
  return (await nodes.await(WHAT, Promise.all(read))).flat().sort((a, b) => (a.id < b.id ? -1 : 1));
}

async function readGroup(
  nodes: SimulatedNodes,
  coordinator: GroupCoordinator,
  listed: ListedGroup,
): Promise<TestGroup> {
  if (listed.type === "share") return readShareGroup(coordinator, listed);
  const id = listed.groupId;
  // Read before the offsets, so that a partition whose first commit arrives in between is not missed.
  const uncommitted = [...(coordinator.summary(id)?.uncommitted ?? [])];
  const [members, committed] = await Promise.all([
    membersOf(coordinator, listed),
    coordinator.fetchOffsets(id, null, ANY_OFFSETS),
  ]);
  const known = new Map<string, GroupOffset>();
  const note = (topic: string, partition: number, offset: number | null) =>
    known.set(`${topic}-${partition}`, { topic, partition, offset, lag: lagOf(nodes, topic, partition, offset) });
  for (const { topic, partition } of uncommitted) note(topic, partition, null);
  for (const { topic, offsets } of valueOf(committed))
    for (const { partition, offset } of offsets) note(topic, partition, Number(offset));
  return groupOf(coordinator, listed, members, [...known.values()]);
}

/**
 * A share group's offsets are its start offsets, and its lag is the number of unfinished records from those offsets on.
 */
async function readShareGroup(coordinator: GroupCoordinator, listed: ListedGroup): Promise<TestGroup> {
  const [members, read] = await Promise.all([
    membersOf(coordinator, listed),
    coordinator.share.describeOffsets(listed.groupId, null),
  ]);
  if (!read.ok) throw new Error(`${WHAT}: the coordinator returned ${read.error}`);
  const known = (value: number) => (value < 0 ? null : value);
  const offsets = read.topics.flatMap(({ topic, offsets: some }) =>
    some.map(({ partition, startOffset, lag }) => ({ topic, partition, offset: known(startOffset), lag: known(lag) })),
  );
  return groupOf(coordinator, listed, members, offsets);
}

function groupOf(
  coordinator: GroupCoordinator,
  { groupId: id, state }: ListedGroup,
  members: GroupMember[],
  offsets: GroupOffset[],
): TestGroup {
  offsets.sort((a, b) => (a.topic === b.topic ? a.partition - b.partition : a.topic < b.topic ? -1 : 1));
  const { nodeId } = coordinator.find(id, "INTERNAL");
  const lag = offsets.reduce((sum, offset) => sum + (offset.lag ?? 0), 0);
  return { id, state, coordinator: nodeId, members, offsets, lag };
}

function lagOf(nodes: SimulatedNodes, topic: string, index: number, offset: number | null): number | null {
  const partition = nodes.image.topic(topic)?.partition(index) ?? null;
  const replica = partition === null ? undefined : leaderOf(nodes, partition)?.replica;
  return replica === undefined
    ? null
    : consumerLag(offset, { start: replica.log.visibleStart, end: replica.highWatermark });
}

interface AssignedMember {
  readonly memberId: string;
  readonly clientId: string;
  readonly assigned: readonly { readonly topicName: string; readonly partitions: readonly number[] }[];
}

async function membersOf(coordinator: GroupCoordinator, group: ListedGroup): Promise<GroupMember[]> {
  const member = (id: string, clientId: string, topics: readonly (readonly [string, readonly number[]])[]) => ({
    id,
    clientId,
    assignment: Object.fromEntries(topics.map(([topic, some]) => [topic, [...some].sort((a, b) => a - b)])),
  });
  const assignedByBroker = (described: AssignedMember) =>
    member(
      described.memberId,
      described.clientId,
      described.assigned.map(({ topicName, partitions }) => [topicName, partitions]),
    );
  if (group.type === "consumer")
    return (valueOf(await coordinator.describeConsumer(group.groupId))?.members ?? []).map(assignedByBroker);
  if (group.type === "share") {
    const described = await coordinator.share.describe(group.groupId);
    return described.ok ? described.members.map(assignedByBroker) : [];
  }
  return (valueOf(await coordinator.describe(group.groupId))?.members ?? []).map((described) =>
    member(
      described.memberId,
      described.clientId,
      group.protocolType === "consumer"
        ? assignedTopics(described.assignment).map(({ topic, partitions }) => [topic, partitions])
        : [],
    ),
  );
}

function valueOf<Value>(outcome: Outcome<Value>): Value {
  if (!outcome.ok) throw new Error(`${WHAT}: the coordinator returned ${outcome.error}`);
  return outcome.value;
}
