/** Deletes a topic, as `kontiki topics delete` does, unless another topic has taken its name after the preview. */
import { counted } from "../../../platform/base/counted.js";
import { someNames } from "../../../platform/format/lists.js";
import type { Applied, DeleteTopic, Preview } from "../../../protocol/reports/changes.js";
import { deleteTopics } from "../../../client/admin/topics.js";
import { UserError } from "../../../client/cluster/errors.js";
import type { KafkaClient } from "../../../client/cluster/kafka-client.js";
import { deleteAfterAsking } from "../../apply/one-topic.js";
import { accepted } from "../../cluster/topics.js";
import { lossText, type TopicLoss } from "../../common/loss.js";
import { offsetsInTopic } from "../../groups/of-topic.js";
import { commandText, digestOf, firstRows } from "./preview.js";
import { permittedTopic } from "./topic-rights.js";

export async function previewDelete(client: KafkaClient, { topic }: DeleteTopic): Promise<Preview> {
  const plan = digestOf(await idOf(client, topic));
  const { data } = await deleteAfterAsking(client, topic, { dryRun: true, ask: () => Promise.resolve(false) });
  const loss = data as Omit<TopicLoss, "topic">; // the released form of --json
  const groups = [...(await offsetsInTopic(client, topic)).offsets].map(([group]) => group);
  return {
    summary: `Topic ${topic} is going to be deleted, with ${lossText([loss])}. It has ${counted(loss.partitions, "partition")}.`,
    columns: [],
    ...firstRows([]),
    notes: [
      ...(groups.length === 0 ? [] : [`These groups read it, and lose their offsets in it: ${someNames(groups)}.`]),
      "Records that arrive until you confirm are deleted too.",
    ],
    command: commandText("topics delete", topic, []),
    plan,
    confirm: topic,
  };
}

export async function applyDelete(client: KafkaClient, { topic }: DeleteTopic, previewed: string): Promise<Applied> {
  const id = await idOf(client, topic);
  // By its id, because this broker may not have heard yet that the name is another topic's.
  const [result] = digestOf(id) === previewed ? await deleteTopics(client, [{ id }]) : [null];
  if (result === null || result.error === "UNKNOWN_TOPIC_ID")
    throw new UserError(
      `nothing was deleted, because topic ${topic} is no longer the one of the preview: that one was deleted meanwhile`,
    );
  await accepted(client, topic, `cannot delete topic ${topic}`, result, "DeleteTopics");
  return { summary: `Topic ${topic} was deleted.` };
}

async function idOf(client: KafkaClient, topic: string) {
  const { id, isInternal } = await permittedTopic(client, topic, "delete", "delete");
  if (isInternal) throw new UserError(`cannot delete topic ${topic}: the cluster keeps its own state there`);
  return id;
}
