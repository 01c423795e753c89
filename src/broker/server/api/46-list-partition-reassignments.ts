/**
 * ListPartitionReassignments, version 0 (KIP-455): the reassignments in progress, in this broker's metadata.
 *
 * Needs DESCRIBE on the cluster.
 */
import type { TopicImage } from "../../../controller/metadata/image-interfaces.js";
import { CLUSTER_DENIED } from "../shared-authorization-checks.js";
import { handler } from "../api-handler-wrapper.js";

export const listPartitionReassignments = handler("ListPartitionReassignments", (services, request, context) => {
  if (!context.may("describe", "cluster")) return { body: CLUSTER_DENIED };
  const { image } = services.coordination;
  const keyOf = (name: string, index: number) => `${name}/${index}`;
  const named = request.topics?.map(({ name }) => name);
  const wanted = new Set(
    request.topics?.flatMap(({ name, partitionIndexes }) => partitionIndexes.map((index) => keyOf(name, index))),
  );
  const listed =
    named === undefined ? [...image.topics()] : [...new Set(named)].flatMap((name) => image.topic(name) ?? []);
  const topics = listed.map((topic) => {
    const moving = topic.reassigning().filter((index) => named === undefined || wanted.has(keyOf(topic.name, index)));
    return { name: topic.name, partitions: moving.flatMap((index) => inProgress(topic, index)) };
  });
  return { body: { errorMessage: null, topics: topics.filter(({ partitions }) => partitions.length > 0) } };
});

function inProgress(topic: TopicImage, partitionIndex: number) {
  const partition = topic.partition(partitionIndex);
  if (partition === null) return [];
  const { replicas, adding, removing } = partition;
  const addingReplicas = adding.filter((id) => !removing.includes(id));
  return [{ partitionIndex, replicas, addingReplicas, removingReplicas: removing }];
}
