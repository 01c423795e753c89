/** Audit rules for topics and their partitions. */
import type { MetadataImage } from "../../../controller/metadata/image-interfaces.js";
import { NO_UUID } from "../../../platform/base/branded-id-types.js";
import { NODE } from "../../../protocol/security/principal.js";
import { errorCode } from "../../../protocol/wire/errors.js";
import { CLUSTER } from "../authorizer.js";
import { resultOf } from "./audit-trail.js";
import { settingValues } from "./config-rules.js";
import { codesIn, merged } from "./partition-changes.js";
import type { Rule } from "./rule-types.js";

const partitionIn = (image: MetadataImage, topic: string, index: number) =>
  index < 0 ? null : image.topic(topic)?.partition(index);

export const createTopics: Rule<"CreateTopics"> = (request) => {
  if (request.validateOnly) return null;
  return function* ({ topics = [] }) {
    const results = new Map(topics.map((one) => [one.name, one]));
    for (const { name, numPartitions, replicationFactor, configs } of request.topics) {
      const result = results.get(name);
      const after = {
        ...settingValues("topic", configs),
        partitions: Math.max(numPartitions, result?.numPartitions ?? -1),
        replicationFactor: Math.max(replicationFactor, result?.replicationFactor ?? -1),
      };
      yield { resource: `topic:${name}`, ...resultOf(result?.errorCode), after };
    }
  };
};

export const deleteTopics: Rule<"DeleteTopics"> = (_, { image }) =>
  function* ({ responses = [] }) {
    for (const { name: given, topicId = NO_UUID, errorCode: code } of responses) {
      const topic = given == null ? image.topicById(topicId) : image.topic(given);
      const known = given ?? topic?.name;
      const settings = Array.from(image.config("topic", known ?? ""), ([name, value]) => ({ name, value }));
      yield {
        resource: known === undefined ? `topic-id:${topicId}` : `topic:${known}`,
        ...resultOf(code),
        ...(topic && {
          before: { id: topic.id, partitions: topic.partitionCount, ...settingValues("topic", settings) },
        }),
      };
    }
  };

export const createPartitions: Rule<"CreatePartitions"> = ({ topics, validateOnly }, { image }) => {
  if (validateOnly) return null;
  return function* ({ results = [] }) {
    const codes = new Map(results.map((one) => [one.name, one.errorCode]));
    for (const { name, count } of topics) {
      const before = { partitions: image.topic(name)?.partitionCount ?? null };
      yield { resource: `topic:${name}`, ...resultOf(codes.get(name)), before, after: { partitions: count } };
    }
  };
};

export const deleteRecords: Rule<"DeleteRecords"> = (request, { image, services }) => {
  const requested = request.topics.flatMap(({ name: topic, partitions }) =>
    partitions.map(({ partitionIndex: partition, offset }) => {
      const known = partitionIn(image, topic, partition);
      const start = known && services.replicas.replica(known.topicId, partition)?.log.start;
      return { topic, partition, before: start?.toString(), after: offset };
    }),
  );
  return ({ topics = [] }) => {
    const results = topics.flatMap(({ partitions = [] }) => partitions);
    return merged(
      requested.map((one, i) => {
        const { errorCode: code, lowWatermark = -1n } = results[i] ?? {};
        return { ...one, code, after: code === 0 ? lowWatermark : one.after };
      }),
    );
  };
};

export const reassign: Rule<"AlterPartitionReassignments"> =
  ({ topics }, { image }) =>
  (response) => {
    const result = codesIn(response.responses, response.errorCode);
    return merged(
      topics.flatMap(({ name, partitions }) =>
        partitions.map(({ partitionIndex, replicas }) => ({
          ...result(name, partitionIndex),
          before: partitionIn(image, name, partitionIndex)?.replicas.join(),
          after: replicas?.join() ?? "cancel",
        })),
      ),
    );
  };

export const moveReplicas: Rule<"AlterReplicaLogDirs"> =
  ({ dirs }) =>
  (response) => {
    const result = codesIn(response.results);
    return merged(
      dirs.flatMap(({ path, topics }) =>
        topics.flatMap(({ name, partitions }) => partitions.map((index) => ({ ...result(name, index), after: path }))),
      ),
    );
  };

export const electLeaders: Rule<"ElectLeaders"> =
  ({ electionType }, { image }) =>
  (response) => {
    const { replicaElectionResults: topics = [], errorCode: whole = 0 } = response;
    const election = electionType === 1 ? "unclean" : "preferred";
    if (topics.length === 0 && whole !== 0)
      return [{ resource: `cluster:${CLUSTER}`, ...resultOf(whole), after: { election } }];
    const partitions = topics.flatMap(({ topic = "", partitionResult = [] }) =>
      partitionResult.map(({ partitionId: partition = 0, errorCode: code }) => {
        return { topic, partition, code, before: partitionIn(image, topic, partition)?.leader, after: election };
      }),
    );
    return merged(partitions.filter(({ code }) => code !== errorCode("ELECTION_NOT_NEEDED")));
  };

/** Coordinators send markers for every transaction. Any other sender is ending a transaction by force. */
export const writeTxnMarkers: Rule<"WriteTxnMarkers"> = ({ markers }, { services, context: { connection } }) => {
  if (connection.principal === NODE || services.peers.linkState(connection) !== "no-peer") return null;
  return function* (response) {
    for (const [i, { producerId, transactionResult, topics }] of markers.entries()) {
      const result = codesIn(response.markers?.[i]?.topics);
      const after = transactionResult ? "commit" : "abort";
      const partitions = topics.flatMap(({ name, partitionIndexes }) =>
        partitionIndexes.map((index) => ({ ...result(name, index), after })),
      );
      yield* merged(partitions, `producer:${producerId}`);
    }
  };
};

export const giveUpPartition: Rule<"GiveUpPartition"> = (request) => {
  const { topic, partition, partitionEpoch, keep, firstNewOffset, corruptOffsets } = request;
  if (partitionEpoch < 0) return null; // only describes the partition
  const after = { partition, keep, firstNewOffset, corruptOffsets };
  return (response) => [{ resource: `topic:${topic}`, ...resultOf(response.errorCode), after }];
};
