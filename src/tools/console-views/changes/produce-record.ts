/** Writes one record, as `kontiki produce` does. */
import { counted } from "../../../platform/base/plurals.js";
import { quoted } from "../../../platform/format/shell-quoting.js";
import { sizeText } from "../../../platform/format/sizes.js";
import type { Applied, Preview, ProduceRecord } from "../../../protocol/reports/console-change-forms.js";
import { partitionOfKey } from "../../../protocol/wire/partitioning-hashes.js";
import { UsageError, UserError } from "../../../client/cluster/errors.js";
import type { KafkaClient } from "../../../client/cluster/kafka-client.js";
import { TopicLeaders } from "../../../client/cluster/topic-leaders.js";
import { topicLimits, violationOf } from "../../../client/producer/topic-limit-checks.js";
import { writeRecord } from "../../../client/producer/write-record.js";
import { wholeNumber } from "../../common/parse-option-values.js";
import { schemaLossByWriting } from "../../common/schemas-topic-deletion-guard.js";
import { textOrBase64 } from "../../records/consume.js";
import { typed } from "../form-parsing-helpers.js";
import { checkPreviewed, commandText, digestOf, firstRows, SCHEMAS_CONSENT, sentence } from "./preview.js";
import { permittedTopic } from "./check-topic-permissions.js";
import { encodedRecord, subjectWarnings } from "./encode-record-with-schemas.js";
import type { RecordParts } from "./parse-produce-form.js";

export async function previewProduce(client: KafkaClient, form: ProduceRecord): Promise<Preview> {
  const { topic, record, partition, ofKey, isCompacted, limits, encoded, schemaLoss, plan } = await planOf(
    client,
    form,
  );
  const { value, headers } = record;
  const isTombstone = isCompacted && value === null;
  const effect = value === null ? "deletes its key" : "replaces the value of its key";
  const notes = [
    ...(await subjectWarnings(client, topic, record)),
    ...encoded.notes,
    schemaLoss !== null && sentence(schemaLoss),
    isCompacted && `The topic is compacted: this ${effect}.`,
    limits.isUnknown === true &&
      record.key !== null &&
      `The topic's settings cannot be read without the DescribeConfigs permission. If it is compacted, this ${effect}.`,
    ofKey !== null &&
      partition !== ofKey &&
      `Producers with Kafka's default partitioner write this key to partition ${ofKey}.`,
  ];
  const size = (part: "key" | "value") => {
    const [bytes, encoder] = [record[part], encoded.encoders[part]];
    return bytes === null ? "null" : `${sizeText(bytes.length)}${encoder === null ? "" : `, ${encoder.name}`}`;
  };
  const command = commandText("produce", topic, [
    ["--input-format", "json"],
    ["--partition", partition],
    ...encoded.options,
    ["--delete-schemas", schemaLoss === null ? null : true],
  ]);
  return {
    summary: `One record will be written to ${partition === null ? "a partition" : `partition ${partition}`} of ${topic}. Its timestamp will be the current time.`,
    columns: ["Key", "Value", "Headers"],
    ...firstRows([[size("key"), size("value"), headers.length === 0 ? "none" : counted(headers.length, "header")]]),
    notes: notes.filter((one) => one !== false),
    command: `printf '%s\\n' ${quoted(jsonOf(encoded.input))} | ${command}`,
    plan: digestOf(plan),
    ...((isTombstone || encoded.dropsData) && { confirm: topic }),
    ...(schemaLoss !== null && { confirm: SCHEMAS_CONSENT }),
  };
}

export async function applyProduce(client: KafkaClient, form: ProduceRecord, previewed: string): Promise<Applied> {
  const { topic, record, partition, plan } = await planOf(client, form);
  checkPreviewed(plan, previewed, `topic ${topic} or its schema has`);
  const written = await writeRecord(client, topic, { ...record, partition: partition ?? undefined });
  return {
    summary: `The record was written to partition ${written.partition} of ${topic}, at offset ${written.offset}.`,
  };
}

async function planOf(client: KafkaClient, form: ProduceRecord) {
  const topic = form.topic.trim();
  const { id, partitions, isInternal } = await permittedTopic(client, topic, "write", "write to");
  if (isInternal) throw new UserError(`cannot write to topic ${topic}: it is an internal topic`);
  const chosen = typed("partition", form.partition, (text) => wholeNumber(text, [0, partitions.length - 1]));
  const encoded = await encodedRecord(client, topic, form);
  const { record } = encoded;
  const limits = await limitsOf(client, topic);
  if (limits.needsKeys && record.key === null)
    throw new UsageError(`key: required, because topic ${topic} is compacted`);
  const violation = violationOf({ ...record, timestamp: 0 }, limits);
  if (violation !== null) throw new UserError(`the record ${violation}`);
  const ofKey = record.key === null ? null : partitionOfKey(record.key, partitions.length);
  const [partition, line, isCompacted] = [chosen ?? ofKey, jsonOf(record), limits.needsKeys];
  const schemaLoss = await schemaLossByWriting(client, topic);
  const plan = [id, partition, isCompacted, line, ...(schemaLoss === null ? [] : [SCHEMAS_CONSENT])];
  return { topic, record, partition, ofKey, isCompacted, limits, encoded, schemaLoss, plan };
}

async function limitsOf(client: KafkaClient, topic: string) {
  const leaders = new TopicLeaders(client, topic, "Produce");
  try {
    await leaders.refresh();
    return await topicLimits(client, leaders);
  } finally {
    leaders.close();
  }
}

/**
 * Formats a record as `kontiki consume --json` does, with non-ASCII characters escaped. Plain shell quoting then
 * suffices, and no invisible or bidirectional characters can disguise the command.
 */
function jsonOf({ key, value, headers }: RecordParts): string {
  const fields = {
    ...{ key: textOrBase64(key), value: textOrBase64(value) },
    ...(headers.length > 0 && { headers: headers.map((one) => ({ key: one.key, value: textOrBase64(one.value) })) }),
  };
  const escaped = (unit: string) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`;
  return JSON.stringify(fields).replaceAll(/[^ -~]/g, escaped);
}
