/** Deletes a topic, as `kontiki topics delete` does, unless it has got records that the preview has not counted. */
import { counted } from "../../../platform/base/counted.js";
import { someNames } from "../../../platform/format/lists.js";
import type { Applied, DeleteTopic, Preview } from "../../../protocol/reports/changes.js";
import { listOffsetsAtLeaders } from "../../../client/admin/offsets.js";
import { withClusterClient } from "../../../client/cluster/cluster-client.js";
import { UserError } from "../../../client/cluster/errors.js";
import type { KafkaClient } from "../../../client/cluster/kafka-client.js";
import { deleteAfterAsking } from "../../apply/one-topic.js";
import { deleteTopic } from "../../cluster/topics.js";
import { lossText, type TopicLoss } from "../../common/loss.js";
import { offsetsInTopic } from "../../groups/of-topic.js";
import { commandText, digestOf, firstRows } from "./preview.js";
import { permittedTopic } from "./topic-rights.js";

export async function previewDelete(client: KafkaClient, { topic }: DeleteTopic): Promise<Preview> {
  // The ends are read before the count, so a record that is not counted always changes the plan.
  const plan = await planOf(client, topic);
  const { data } = await deleteAfterAsking(client, topic, { dryRun: true, ask: () => Promise.resolve(false) });
  const loss = data as Omit<TopicLoss, "topic">; // the released form of --json
  const groups = [...(await offsetsInTopic(client, topic)).offsets].map(([group]) => group);
  return {
    summary: `Topic ${topic} is going to be deleted, with ${lossText([loss])}. It has ${counted(loss.partitions, "partition")}.`,
    columns: [],
    ...firstRows([]),
    notes: groups.length === 0 ? [] : [`These groups read it, and lose their offsets in it: ${someNames(groups)}.`],
    command: commandText("topics delete", topic, []),
    plan,
    confirm: topic,
  };
}

export async function applyDelete(client: KafkaClient, { topic }: DeleteTopic, previewed: string): Promise<Applied> {
  if ((await planOf(client, topic)) !== previewed)
    throw new UserError(
      `nothing was deleted, because topic ${topic} has changed after the preview: if producers still write to it, stop them, and preview it again`,
    );
  await deleteTopic(client, topic);
  return { summary: `Topic ${topic} was deleted.` };
}

async function planOf(client: KafkaClient, topic: string): Promise<string> {
  const { id, isInternal } = await permittedTopic(client, topic, "delete", "delete");
  if (isInternal) throw new UserError(`cannot delete topic ${topic}: the cluster keeps its own state there`);
  const ends = await withClusterClient(client, async (cluster) =>
    listOffsetsAtLeaders(cluster, await cluster.leaders([topic]), "latest"),
  );
  return digestOf([id, [...ends].map(String).sort()]);
}
