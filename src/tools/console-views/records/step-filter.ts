/** Combines a query's key, text and expression for one search step, and limits the time that the expression takes. */
import { UsageError } from "../../../client/cluster/errors.js";
import type { Clock } from "../../../platform/world/clock.js";
import type { RecordsQuery } from "../../../protocol/reports/record-view-types.js";
import { RecordFilter } from "../../records/where/record-filter.js";
import type { ScanFilter } from "./scan-batch.js";
import type { BoundedSchemaDecoder } from "./schema-decoder.js";
import { HEADERS_MAX, searchOf } from "./search-filter.js";

const LIMITS = { steps: 500_000, partBytes: 1 << 20 };
/** After `pauseMs`, the step ends with the current batch. A batch cannot be resumed, so `maxMs` fails the search. */
const TIMES = { pauseMs: 200, maxMs: 2_000 };

interface StepFilter {
  /** Null if the query matches all records. */
  readonly matches: ScanFilter | null;
  readonly where: RecordFilter | null;
}

/** @throws UsageError */
export function stepFilter(
  query: RecordsQuery,
  schemas: BoundedSchemaDecoder | null,
  clock: Pick<Clock, "nowMs" | "wallMs">,
): StepFilter {
  const search = searchOf(query, schemas?.jsonOf.bind(schemas));
  if (!query.where?.trim()) return { matches: search, where: null };
  const where = new RecordFilter(query.where, LIMITS);
  let spentMs = 0;
  const matches: ScanFilter = (record, partition, offset, timestamp) => {
    if (search?.(record) === false) return false;
    if (spentMs > TIMES.maxMs)
      throw new UsageError('the filter is too slow for the console: simplify it, or use "kontiki consume --where"');
    const beginMs = clock.nowMs();
    const isMatch = where.matches({
      topic: query.topic,
      partition,
      offset,
      timestamp,
      nowMs: clock.wallMs(),
      headers: () => record.headers(HEADERS_MAX),
      part: (name) => schemas?.jsonOf(name, record, true) ?? record[name](),
    });
    spentMs += clock.nowMs() - beginMs;
    return isMatch;
  };
  matches.isSpent = () => spentMs > TIMES.pauseMs;
  return { matches, where };
}
