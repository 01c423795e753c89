/** Records, and changes to the cluster. */
import { aimedAt } from "../../../tools/common/advice.js";
import type { KafkaClient } from "../../../client/cluster/kafka-client.js";
import { UsageError } from "../../../client/cluster/errors.js";
import { applyCreate, previewCreate } from "../../../tools/overview/changes/create-topic.js";
import { applyMove, moveTargets, previewMove } from "../../../tools/overview/changes/move-replicas.js";
import { applyReset, previewReset } from "../../../tools/overview/changes/reset-offsets.js";
import { newRecords, RECORDS_MAX, recordsStep, StepTurns, wholeRecord } from "../../../tools/overview/records.js";
import type { CreateTopic, MoveReplicas, ResetOffsets } from "../../../protocol/reports/changes.js";
import type { RecordsQuery } from "../../../protocol/reports/records.js";
import { addressText } from "../../../platform/world/address.js";
import type { ChangeCall, Routes } from "../route.js";

type Body = ChangeCall["body"];

const LONG_POLL_MS = 10_000;

export const RECORD_ROUTES: Routes = {
  records: {
    read: ({ client, body, kept }) =>
      recordsStep(client, queryOf(body), {
        cursor: text(body, "cursor") || null,
        most: mostOf(body),
        turns: kept(StepTurns),
      }),
  },
  "new-records": {
    read: ({ client, body, kept }) =>
      newRecords(client, queryOf(body), {
        cursor: required(body, "cursor"),
        most: mostOf(body),
        turns: kept(StepTurns),
        waitMs: LONG_POLL_MS,
      }),
  },
  record: {
    get: ({ client, query, kept }) => {
      const [partition, offset] = [query.integer("partition"), query.integer("offset")];
      if (partition === null || offset === null) throw new UsageError("a record needs a partition and an offset");
      return wholeRecord(client, query.required("topic"), partition, offset, kept(StepTurns));
    },
  },
  "preview-create-topic": {
    read: async ({ client, body }) => aimed(client, await previewCreate(client, createOf(body))),
  },
  "create-topic": { post: ({ client, body }) => applyCreate(client, createOf(body), required(body, "plan")) },
  "move-targets": { get: ({ client }) => moveTargets(client) },
  "preview-move-replicas": { read: async ({ client, body }) => aimed(client, await previewMove(client, moveOf(body))) },
  "move-replicas": { post: ({ client, body }) => applyMove(client, moveOf(body), required(body, "plan")) },
  "preview-reset-offsets": {
    read: async ({ client, body }) => aimed(client, await previewReset(client, resetOf(body))),
  },
  "reset-offsets": {
    post: async ({ client, body }) => {
      const { undo, ...applied } = await applyReset(client, resetOf(body), required(body, "plan"));
      return { ...applied, ...(undo !== undefined && { undo: aimed(client, undo) }) };
    },
  },
};

function aimed<One extends { readonly command: string }>(client: KafkaClient, one: One): One {
  return { ...one, command: aimedAt(addressText(client.address), one.command) };
}

function queryOf(body: Body): RecordsQuery {
  const fields = texts(body, "partition", "from", "key", "text");
  return { ...fields, topic: required(body, "topic"), uncommitted: body["uncommitted"] === true };
}

const createOf = (body: Body): CreateTopic => texts(body, "name", "partitions", "replicas", "settings");

const moveOf = (body: Body): MoveReplicas => ({
  topic: required(body, "topic"),
  ...texts(body, "partition", "to", "replicas", "throttle"),
});

const resetOf = (body: Body): ResetOffsets => ({
  group: required(body, "group"),
  ...texts(body, "topic", "to", "shiftBy"),
});

function mostOf({ most = RECORDS_MAX }: Body): number {
  if (typeof most === "number" && Number.isInteger(most) && most >= 1 && most <= RECORDS_MAX) return most;
  throw new UsageError(`most: must be a whole number from 1 to ${RECORDS_MAX}`);
}

/** Empty where it is left out. */
function text(body: Body, name: string): string {
  const value = body[name] ?? "";
  if (typeof value === "string" || typeof value === "number") return String(value);
  throw new UsageError(`${name}: must be text`);
}

function required(body: Body, name: string): string {
  const value = text(body, name);
  if (value === "") throw new UsageError(`${name} is missing`);
  return value;
}

function texts<Name extends string>(body: Body, ...names: readonly Name[]): Record<Name, string> {
  return Object.fromEntries(names.map((name) => [name, text(body, name)])) as Record<Name, string>; // has each name
}
