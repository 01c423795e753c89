/** An administrator who sets offsets of share groups right after looking up their coordinator, and creates and deletes topics. */
import {
  FindCoordinatorRequest,
  FindCoordinatorResponse,
} from "../../../dist/protocol/wire/messages/10-find-coordinator.js";
import { CreateTopicsRequest, CreateTopicsResponse } from "../../../dist/protocol/wire/messages/19-create-topics.js";
import { DeleteTopicsRequest, DeleteTopicsResponse } from "../../../dist/protocol/wire/messages/20-delete-topics.js";
import {
  AlterShareGroupOffsetsRequest,
  AlterShareGroupOffsetsResponse,
} from "../../../dist/protocol/wire/messages/91-alter-share-group-offsets.js";
import { pause } from "../foreign/nodes.mjs";
import { check, Requests } from "./requests.mjs";

const GROUPS = 20;
const TOPIC_EVERY = 20;
const PAUSE_MS = 500;

export async function alterShareOffsets(requests, address, groupId, topicName) {
  const found = await requests.ask(address, FindCoordinatorRequest, FindCoordinatorResponse, 3, {
    key: groupId,
    keyType: 0,
  });
  check(found);
  const altered = await requests.ask(
    `${found.host}:${found.port}`,
    AlterShareGroupOffsetsRequest,
    AlterShareGroupOffsetsResponse,
    0,
    {
      groupId,
      topics: [{ topicName, partitions: [{ partitionIndex: 0, startOffset: 0n }] }],
    },
  );
  try {
    check(altered, ...altered.responses.flatMap(({ partitions }) => partitions));
  } catch (error) {
    error.message = `AlterShareGroupOffsets of ${groupId} at node ${found.nodeId}, which ${address} had named. ${error.message}`;
    throw error;
  }
}

async function createAndDelete(requests, address, name) {
  const topics = [{ name, numPartitions: 3, replicationFactor: 3, assignments: [], configs: [] }];
  const timeoutMs = 25_000;
  check(...(await requests.ask(address, CreateTopicsRequest, CreateTopicsResponse, 5, { topics, timeoutMs })).topics);
  await pause(PAUSE_MS);
  const deleted = await requests.ask(address, DeleteTopicsRequest, DeleteTopicsResponse, 5, {
    topicNames: [name],
    timeoutMs,
  });
  check(...deleted.responses);
}

/** @returns how many rounds it has made */
export async function administer({ brokers, topic, isOver, onError }) {
  const requests = new Requests(brokers);
  let round = 0;
  for (; !isOver(); round++) {
    const address = brokers[round % brokers.length];
    await alterShareOffsets(requests, address, `share-${round % GROUPS}`, topic).catch(onError("share offsets"));
    if (round % TOPIC_EVERY === 0) await createAndDelete(requests, address, `brief-${round}`).catch(onError("topics"));
    await pause(PAUSE_MS);
  }
  return round;
}
