/** Routes that search, follow and fetch records. */
import { UsageError } from "../../../client/cluster/errors.js";
import {
  newRecords,
  RECORDS_MAX,
  recordsStep,
  StepTurns,
  wholeRecord,
} from "../../../tools/console-views/records-step.js";
import { CodecCache } from "../../../tools/schemas/codec-cache.js";
import type { RecordsQuery } from "../../../protocol/reports/record-view-types.js";
import { type Body, required, text, texts } from "../json-body-fields.js";
import type { Routes } from "../route-types.js";

const LONG_POLL_MS = 10_000;

export const RECORD_ROUTES: Routes = {
  records: {
    read: ({ client, body, kept }) =>
      recordsStep(client, queryOf(body), {
        cursor: text(body, "cursor") || null,
        maxRecords: maxRecordsOf(body),
        turns: kept(StepTurns),
        codecs: kept(CodecCache),
      }),
  },
  "new-records": {
    read: ({ client, body, kept }) =>
      newRecords(client, queryOf(body), {
        cursor: required(body, "cursor"),
        maxRecords: maxRecordsOf(body),
        turns: kept(StepTurns),
        codecs: kept(CodecCache),
        waitMs: LONG_POLL_MS,
      }),
  },
  record: {
    get: ({ client, query, kept }) => {
      const [partition, offset] = [query.integer("partition"), query.integer("offset")];
      if (partition === null || offset === null)
        throw new UsageError("a partition and an offset are required to identify a record");
      return wholeRecord(client, query.required("topic"), partition, offset, kept(StepTurns), kept(CodecCache));
    },
  },
};

function queryOf(body: Body): RecordsQuery {
  const inputs = texts(body, "partition", "from", "key", "text", "where", "localTimes");
  return {
    ...inputs,
    topic: required(body, "topic"),
    uncommitted: body["uncommitted"] === true,
    fields: body["fields"] === true,
  };
}

function maxRecordsOf({ most = RECORDS_MAX }: Body): number {
  if (typeof most === "number" && Number.isInteger(most) && most >= 1 && most <= RECORDS_MAX) return most;
  throw new UsageError(`most: must be a whole number from 1 to ${RECORDS_MAX}`);
}
