/** Deletes a topic, as `kontiki topics delete` does, unless it was recreated after the preview. */
import { counted } from "../../../platform/base/plurals.js";
import { someNames } from "../../../platform/format/lists.js";
import type { Applied, DeleteTopic, Preview } from "../../../protocol/reports/console-change-forms.js";
import { deleteTopics } from "../../../client/admin/topics.js";
import { UserError } from "../../../client/cluster/errors.js";
import type { KafkaClient } from "../../../client/cluster/kafka-client.js";
import { deleteAfterAsking } from "../../apply/confirm-topic-change.js";
import { accepted } from "../../cluster/topics.js";
import { lossText, type TopicLoss } from "../../common/topic-deletion-record-counts.js";
import { schemaLoss as schemaLossOf } from "../../common/schemas-topic-deletion-guard.js";
import { offsetsInTopic } from "../../groups/committed-offsets-for-topic.js";
import { commandText, digestOf, firstRows, SCHEMAS_CONSENT, sentence } from "./preview.js";
import { permittedTopic } from "./check-topic-permissions.js";

export async function previewDelete(client: KafkaClient, { topic }: DeleteTopic): Promise<Preview> {
  const id = await idOf(client, topic);
  const { data } = await deleteAfterAsking(client, topic, { dryRun: true, ask: () => Promise.resolve(false) });
  const { schemaLoss, ...loss } = data as TopicLoss & { readonly schemaLoss?: string }; // the stable `--json` format
  const { offsets, isComplete } = await offsetsInTopic(client, topic);
  const groups = [...offsets.keys()];
  return {
    summary: `Topic ${topic} will be deleted, with ${lossText([loss])}. It has ${counted(loss.partitions, "partition")}.`,
    columns: [],
    ...firstRows([]),
    notes: [
      ...(schemaLoss === undefined ? [] : [sentence(schemaLoss)]),
      ...(groups.length === 0
        ? []
        : [`These groups will lose their committed offsets for the topic: ${someNames(groups)}.`]),
      ...(isComplete ? [] : ["Some groups could not be checked, and may lose committed offsets for the topic."]),
      "Records that arrive before you confirm are also deleted.",
    ],
    command: commandText("topics delete", topic, schemaLoss === undefined ? [] : [["--delete-schemas", true]]),
    plan: planOf(id, schemaLoss !== undefined),
    confirm: schemaLoss === undefined ? topic : SCHEMAS_CONSENT,
  };
}

export async function applyDelete(client: KafkaClient, { topic }: DeleteTopic, previewed: string): Promise<Applied> {
  const id = await idOf(client, topic);
  const hasSchemas = (await schemaLossOf(client, topic)) !== null;
  if (previewed === planOf(id, !hasSchemas))
    throw new UserError(
      `nothing was deleted, because the schemas in ${topic} have changed after the preview: preview it again`,
    );
  // Delete by id, because this broker's metadata may not yet show that the topic was recreated.
  const [result] = planOf(id, hasSchemas) === previewed ? await deleteTopics(client, [{ id }]) : [null];
  if (result === null || result.error === "UNKNOWN_TOPIC_ID")
    throw new UserError(`nothing was deleted, because topic ${topic} was deleted or recreated after the preview`);
  await accepted(client, topic, `cannot delete topic ${topic}`, result, "DeleteTopics");
  return { summary: `Topic ${topic} was deleted.` };
}

const planOf = (id: string, hasSchemas: boolean): string => digestOf(hasSchemas ? [id, SCHEMAS_CONSENT] : id);

async function idOf(client: KafkaClient, topic: string) {
  const { id, isInternal } = await permittedTopic(client, topic, "delete", "delete");
  if (isInternal) throw new UserError(`cannot delete topic ${topic}: it is an internal topic`);
  return id;
}
