/**
 * Deletes records, as `kontiki topics empty` does. The plan stores the previewed offsets, so records that arrive later
 * are kept.
 */
import { counted, thousands } from "../../../platform/base/plurals.js";
import { numberRanges } from "../../../platform/format/lists.js";
import type { Applied, EmptyTopic, Preview } from "../../../protocol/reports/console-change-forms.js";
import { UsageError } from "../../../client/cluster/errors.js";
import type { KafkaClient } from "../../../client/cluster/kafka-client.js";
import { emptyTopic, planEmptying, schemaLossOfEmptying } from "../../cluster/empty-topic.js";
import { cutOf, offsetOrTime } from "../../cluster/empty-topic-plan.js";
import { typed } from "../form-parsing-helpers.js";
import {
  checkPreviewed,
  commandText,
  digestOf,
  firstRows,
  offsetsIn,
  planWith,
  SCHEMAS_CONSENT,
  sentence,
} from "./preview.js";
import { permittedTopic } from "./check-topic-permissions.js";

export async function previewEmpty(client: KafkaClient, form: EmptyTopic): Promise<Preview> {
  const { topic } = form;
  const [partitions, before] = [
    typed("partitions", form.partitions, numbersOf),
    typed("before", form.before, offsetOrTime),
  ];
  await permittedTopic(client, topic, "delete", "empty");
  const plan = await planEmptying(client, topic, { partitions, before });
  const { id, records, notes, partitions: all } = plan;
  const schemaLoss = await schemaLossOfEmptying(client, plan);
  const cuts = all.filter((one) => one.records > 0);
  const offsets = new Map(cuts.map((one) => [one.partition, one.before]));
  return {
    summary:
      records === 0
        ? `Topic ${topic} has no ${partitions === null && before === null ? "" : "such "}records to delete.`
        : `${counted(records, "record")} of ${topic} will be deleted. The topic and any records that arrive from now on are kept.`,
    columns: ["Partition", "New start", "Deleted", "Kept"],
    ...firstRows(cuts.map((one) => [one.partition, ...[one.before, one.records, one.end - one.before].map(thousands)])),
    notes: [...(schemaLoss === null ? [] : [schemaLoss]), ...notes].map(sentence),
    command: commandText("topics empty", topic, [
      ["--partition", partitions === null ? null : form.partitions.trim()],
      ["--before", before === null ? null : form.before.trim()],
      ["--delete-schemas", schemaLoss === null ? null : true],
    ]),
    plan: records === 0 ? null : planWith(digestOf([id, [...offsets]]), offsets),
    ...(records > 0 && { confirm: schemaLoss === null ? topic : SCHEMAS_CONSENT }),
  };
}

export async function applyEmpty(client: KafkaClient, { topic }: EmptyTopic, previewed: string): Promise<Applied> {
  const { digest, offsets } = offsetsIn(previewed);
  await permittedTopic(client, topic, "delete", "empty");
  const now = await planEmptying(client, topic, { partitions: [...offsets.keys()], before: null });
  checkPreviewed([now.id, [...offsets]], digest, `topic ${topic} has`);
  const partitions = now.partitions.map((one) =>
    cutOf({ ...one, stable: one.before }, offsets.get(one.partition) ?? 0),
  );
  const records = partitions.reduce((sum, one) => sum + one.records, 0);
  await emptyTopic(client, { ...now, partitions, records });
  return { summary: `${counted(records, "record")} of ${topic} ${records === 1 ? "was" : "were"} deleted.` };
}

function numbersOf(text: string): readonly number[] {
  const numbers = numberRanges(text);
  if (numbers === null) throw new UsageError("must be partition numbers, such as 0 or 0,3-5");
  return numbers;
}
