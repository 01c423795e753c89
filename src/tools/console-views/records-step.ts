/**
 * Browses and searches a topic's records in steps of bounded time and memory. A cursor holds the position in each
 * partition.
 *
 * - offset-ranges.ts finds the starting offsets.
 * - merge.ts selects the partition to read next.
 * - partition-scan.ts decides which offsets to fetch.
 * - scan-batch.ts finds the matching records.
 * - display-records.ts converts them to plain data.
 *
 * A key search reads every partition, because a different partitioner or an earlier partition count may have put the
 * key anywhere.
 */
import { Semaphore } from "../../platform/base/semaphore.js";
import { initCodecs } from "../../protocol/records/compression-codecs.js";
import type {
  Direction,
  NewRecords,
  RecordsQuery,
  RecordsStep,
  ShownRecord,
} from "../../protocol/reports/record-view-types.js";
import { ClusterClient } from "../../client/cluster/cluster-client.js";
import { UsageError, UserError } from "../../client/cluster/errors.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { TopicLeaders } from "../../client/cluster/topic-leaders.js";
import { clusterTransport, hasRegistry } from "../../client/schemas/cluster-transport.js";
import { INT32_MAX, startAt, wholeNumber } from "../common/parse-option-values.js";
import type { CodecCache } from "../schemas/codec-cache.js";
import { typed } from "./form-parsing-helpers.js";
import { type Cursor, cursorText, type CursorPosition, readCursor } from "./records/cursor.js";
import { beginnings, type OffsetRange, offsetRangesOf, heldNotes, withBounds } from "./records/offset-ranges.js";
import { TimestampMerge } from "./records/timestamp-merge.js";
import { filterNotes } from "../../protocol/reports/filter-report.js";
import { stepFilter } from "./records/step-filter.js";
import { IN_LIST, shownRecords, WHOLE } from "./records/display-records.js";
import { BoundedSchemaDecoder } from "./records/schema-decoder.js";
import { TopicReader } from "./records/topic-reader.js";

export const RECORDS_MAX = 100;
/** The minimum poll interval for new records. Topics with more partitions than this use 1 ms per partition. */
const POLL_MS = 250;

/**
 * Limits one user's concurrent steps, because each may hold about 70 MiB of batches outside the JavaScript heap limit.
 */
export class StepTurns extends Semaphore {
  constructor(atOnce = 3) {
    super(atOnce);
  }
}

export interface StepOptions {
  /** Null starts at the position that the query specifies. */
  readonly cursor: string | null;
  /** The maximum number of records to return, from 1 to `RECORDS_MAX`. */
  readonly maxRecords: number;
  /** The step's byte budget. Defaults to `STEP_BYTES` in merge.ts. */
  readonly stepBytes?: number;
  readonly turns?: StepTurns;
  /** The per-user codec cache. If omitted, records are not decoded with schemas. */
  readonly codecs?: CodecCache;
}

/** @throws UsageError, UnknownTopic, or UserError if the user may not read the topic */
export async function recordsStep(
  client: KafkaClient,
  query: RecordsQuery,
  options: StepOptions,
): Promise<RecordsStep> {
  const from = typed("from", query.from, startAt) ?? "latest";
  return withReader(client, query, options.codecs, async (reader, partitions, newSchemas) => {
    const schemas = newSchemas();
    const { matches, where } = stepFilter(query, schemas, client.connectOptions.clock);
    const cursor = options.cursor === null ? null : readCursor(options.cursor, reader.leaders.topicId);
    const direction = cursor?.direction ?? (from === "latest" ? "older" : "newer");
    const extents = await offsetRangesOf(reader, partitions);
    const unplaced = [...extents].filter(([partition]) => (cursor?.positions[partition] ?? null) === null);
    const first = await beginnings(reader, new Map(unplaced), from);
    const positions = new Map<number, CursorPosition>();
    for (const [partition, extent] of extents) {
      if (reader.failed.has(partition)) continue;
      const { at, bound } = cursor?.positions[partition] ?? { at: first.get(partition) ?? 0, bound: -Infinity };
      positions.set(partition, { at: within(extent, at), bound });
    }
    const merge = new TimestampMerge(reader, direction, matches, options.maxRecords, options.stepBytes, schemas);
    let behind = 0;
    for (const [partition, location] of await withBounds(reader, direction, positions, extents)) {
      const { start = 0, end = 0 } = extents.get(partition) ?? {};
      merge.add(partition, location, direction === "older" ? start : end);
      behind += direction === "older" ? end - location.at : location.at - start;
    }
    const hits = await inTurn(merge, options.turns);
    const { left, scans } = merge;
    const reached = new Map(scans.map((one) => [one.partition, one.position]));
    const held = await heldNotes(reader, extents);
    return {
      direction,
      records: await shownRecords(hits, IN_LIST, newSchemas(), query.fields, client.connectOptions.clock),
      next: left === 0 ? null : cursorText(movedTo(reader, direction, cursor, reached)),
      back: cursorText(turned(movedTo(reader, direction, cursor, positions))),
      searched: scans.reduce((sum, { begin, position }) => sum + Math.abs(position.at - begin.at), 0),
      ...{ left, behind },
      ...(where && { hint: [...filterNotes(where.report).values()][0] ?? null, filter: where.report }),
      notes: [
        ...reader.notes,
        ...merge.notes,
        ...(schemas?.notes ?? []),
        ...(where?.skipped ? [where.skipped] : []),
        ...held,
      ],
    };
  });
}

/**
 * Waits up to `waitMs` for records after the cursor, and returns the newest. Records that do not fit in one step are
 * skipped, so the live view never falls behind.
 */
export async function newRecords(
  client: KafkaClient,
  query: RecordsQuery,
  options: StepOptions & { readonly cursor: string; readonly waitMs: number },
): Promise<NewRecords> {
  return withReader(client, query, options.codecs, async (reader, partitions, newSchemas) => {
    const schemas = newSchemas();
    const { matches, where } = stepFilter(query, schemas, client.connectOptions.clock);
    const { clock } = client.connectOptions;
    const cursor = readCursor(options.cursor, reader.leaders.topicId);
    const pollMs = Math.max(POLL_MS, partitions.length);
    for (const untilMs = clock.nowMs() + options.waitMs; clock.nowMs() < untilMs; await clock.sleep(pollMs)) {
      const ends = await reader.offsets(partitions, "latest");
      if ([...ends].some(([partition, { offset }]) => offset !== cursor.positions[partition]?.at)) break;
      if (reader.failed.size > 0) {
        await clock.sleep(pollMs); // the next call finds the new leaders
        break;
      }
    }
    const extents = await offsetRangesOf(reader, partitions);
    const merge = new TimestampMerge(reader, "older", matches, options.maxRecords, options.stepBytes, schemas);
    for (const [partition, extent] of extents) {
      const isAdded = partition >= cursor.positions.length;
      const seen = cursor.positions[partition]?.at ?? (isAdded ? extent.start : extent.end);
      merge.add(partition, { at: extent.end, bound: -Infinity }, within(extent, seen));
    }
    const hits = await inTurn(merge, options.turns);
    // A failed partition keeps its cursor position for a retry, unless some of its records were returned.
    const shown = new Set(hits.map(({ partition }) => partition));
    const read = merge.scans.filter(({ partition }) => !reader.failed.has(partition) || shown.has(partition));
    // Report open transactions only for partitions whose last stable offset has not advanced.
    const still = [...extents].filter(([partition, { end }]) => end === cursor.positions[partition]?.at);
    return {
      records: await shownRecords(hits, IN_LIST, newSchemas(), query.fields, client.connectOptions.clock),
      next: cursorText(movedTo(reader, "newer", cursor, new Map(read.map((one) => [one.partition, one.begin])))),
      skipped: read.reduce((sum, { position, stop }) => sum + position.at - stop, 0),
      ...(where && { filter: where.report }),
      notes: [
        ...reader.notes,
        ...merge.notes,
        ...(schemas?.notes ?? []),
        ...(where?.skipped ? [where.skipped] : []),
        ...(await heldNotes(reader, new Map(still))),
      ],
    };
  });
}

/** Returns one record without truncation. @throws UserError if the record no longer exists */
export function wholeRecord(
  client: KafkaClient,
  topic: string,
  partition: number,
  offset: number,
  turns?: StepTurns,
  codecs?: CodecCache,
): Promise<ShownRecord> {
  const query = { topic, partition: String(partition), uncommitted: true };
  return withReader(client, query, codecs, async (reader, _, newSchemas) => {
    const extent = (await offsetRangesOf(reader, [partition])).get(partition);
    const merge = new TimestampMerge(reader, "newer", null, 1);
    if (extent !== undefined && offset >= extent.start && offset < extent.end)
      merge.add(partition, { at: offset, bound: -Infinity }, offset + 1);
    const [record] = await shownRecords(await inTurn(merge, turns), WHOLE, newSchemas());
    if (record !== undefined) return record;
    const gone = `partition ${partition} of ${topic} has no record at offset ${offset}: retention or compaction may have removed it`;
    throw new UserError([...reader.notes, ...merge.notes][0] ?? gone);
  });
}

async function withReader<T>(
  client: KafkaClient,
  query: Pick<RecordsQuery, "topic" | "partition" | "uncommitted">,
  codecs: CodecCache | undefined,
  run: (
    reader: TopicReader,
    partitions: readonly number[],
    newSchemas: () => BoundedSchemaDecoder | null,
  ) => Promise<T>,
): Promise<T> {
  const one = typed("partition", query.partition, (text) => wholeNumber(text, [0, INT32_MAX]));
  await initCodecs();
  const leaders = new TopicLeaders(client, query.topic, "Fetch");
  const { connectOptions, address, timeoutMs } = client;
  // The registry lazily opens a separate connection, so that no fetch queues behind a timed-out registry request.
  const registry = new ClusterClient({ connectOptions, addresses: [address], timeoutMs });
  const newSchemas = () =>
    codecs !== undefined && hasRegistry(client)
      ? new BoundedSchemaDecoder(clusterTransport(registry), connectOptions.clock, codecs, query.topic)
      : null;
  try {
    await leaders.refresh();
    const all = leaders.partitions.map(({ index }) => index);
    if (one !== null && !all.includes(one))
      throw new UsageError(`${query.topic} has no partition ${one}: it has ${all.length}, numbered from 0`);
    return await run(new TopicReader(leaders, !query.uncommitted), one === null ? all : [one], newSchemas);
  } finally {
    leaders.close();
    registry.close();
  }
}

const inTurn = (merge: TimestampMerge, turns = new StepTurns()) => turns.run(() => merge.run());

const within = ({ start, end }: OffsetRange, at: number): number => Math.min(Math.max(at, start), end);

/** Partitions that were not read keep their previous position. */
function movedTo(
  { leaders }: TopicReader,
  direction: Direction,
  before: Cursor | null,
  moved: ReadonlyMap<number, CursorPosition>,
): Cursor {
  const positions = leaders.partitions.map(({ index }) => moved.get(index) ?? before?.positions[index] ?? null);
  return { direction, topicId: leaders.topicId, positions };
}

/** Reverses a cursor's direction. Its rank bounds are reset, because they are valid for one direction only. */
function turned({ direction, topicId, positions }: Cursor): Cursor {
  const unbounded = positions.map((one) => (one === null ? null : { at: one.at, bound: -Infinity }));
  return { direction: direction === "older" ? "newer" : "older", topicId, positions: unbounded };
}
