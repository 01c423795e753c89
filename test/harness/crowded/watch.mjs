/** Collects what the nodes say has happened, and what can be seen from outside, which needs no word of theirs. */
import { DescribeEventsRequest, DescribeEventsResponse } from "../../../dist/protocol/wire/internal/describe-events.js";
import { MetadataRequest, MetadataResponse } from "../../../dist/protocol/wire/messages/03-metadata.js";
import {
  DescribeQuorumRequest,
  DescribeQuorumResponse,
} from "../../../dist/protocol/wire/messages/55-describe-quorum.js";
import {
  DescribeClusterRequest,
  DescribeClusterResponse,
} from "../../../dist/protocol/wire/messages/60-describe-cluster.js";
import { pause, until } from "../foreign/nodes.mjs";
import { differences } from "./changes.mjs";
import { check, Requests } from "./requests.mjs";

const LOOK_EVERY_MS = 500;
const EVENTS_EVERY_MS = 30_000;
/** Younger events are left to the next request: not every controller may have noted them yet. */
const SETTLED_MS = 10_000;

const LOOKS = {
  async partitions(ask) {
    const { topics } = await ask(MetadataRequest, MetadataResponse, 9, { topics: null, allowAutoTopicCreation: false });
    const lasting = topics.filter(({ name }) => !name.startsWith("brief-"));
    return lasting.flatMap(({ name, partitions }) =>
      partitions.map((partition) => [
        `${name}-${partition.partitionIndex}`,
        { leader: partition.leaderId, epoch: partition.leaderEpoch, isr: partition.isrNodes },
      ]),
    );
  },
  async brokers(ask) {
    const cluster = await ask(DescribeClusterRequest, DescribeClusterResponse, 2, { includeFencedBrokers: true });
    check(cluster);
    return cluster.brokers.map(({ brokerId, isFenced }) => [brokerId, { isFenced }]);
  },
  async quorum(ask) {
    const topics = [{ topicName: "__cluster_metadata", partitions: [{ partitionIndex: 0 }] }];
    const response = await ask(DescribeQuorumRequest, DescribeQuorumResponse, 0, { topics });
    check(response);
    const [quorum] = response.topics[0].partitions;
    check(quorum);
    return [["quorum", { controller: quorum.leaderId, term: quorum.leaderEpoch }]];
  },
};

/** @returns whether all brokers are unfenced and all replicas in sync. @throws if a node does not answer */
export async function isSettled(requests) {
  const ask = (...request) => requests.ask(requests.brokers[0], ...request);
  const [partitions, brokers] = [await LOOKS.partitions(ask), await LOOKS.brokers(ask), await LOOKS.quorum(ask)];
  const count = requests.brokers.length;
  return (
    brokers.filter(([, { isFenced }]) => !isFenced).length === count &&
    partitions.every(([, { isr }]) => isr.length === count)
  );
}

/** It asks one broker only, since two may be at different positions. A change that is undone between two looks is missed. */
export async function watch({ brokers, isOver, note }) {
  const lane = async (look) => {
    const requests = new Requests(brokers);
    const known = new Map();
    for (; !isOver(); await pause(LOOK_EVERY_MS)) {
      const states = await look((...request) => requests.ask(brokers[0], ...request)).catch(() => []);
      for (const [name, state] of states) {
        const before = known.get(name) ?? state;
        if (state.term < before.term || state.epoch < before.epoch) continue;
        if (state.leader === -1 && state.epoch === before.epoch) continue; // The broker knows none, and nothing was decided.
        for (const change of differences(name, before, state)) note({ atMs: Date.now(), ...change });
        known.set(name, state);
      }
    }
  };
  await Promise.all(Object.values(LOOKS).map(lane));
}

/** Nodes remember a limited number of events, so they are fetched as the run goes. @returns whether none is missing */
export async function collectEvents({ brokers, isOver, note }) {
  const requests = new Requests(brokers);
  let [takenMs, isComplete] = [0, true];
  const take = async (youngMs) => {
    const sinceMs = BigInt(Math.max(0, takenMs - SETTLED_MS));
    const response = await requests.ask(brokers[0], DescribeEventsRequest, DescribeEventsResponse, 0, {
      sinceMs,
      limit: 2_000,
    });
    check(response);
    const { events, sources, nowMs, hasMore } = JSON.parse(Buffer.from(response.json).toString());
    if (sources.some(({ reach }) => reach !== "answered")) return false;
    for (const event of events) if (event.atMs > takenMs && event.atMs <= nowMs - youngMs) note(event);
    takenMs = nowMs - youngMs;
    isComplete &&= !hasMore;
    return true;
  };
  for (; !isOver(); await pause(LOOK_EVERY_MS * 2))
    if (Date.now() - takenMs > EVENTS_EVERY_MS + SETTLED_MS) await take(SETTLED_MS).catch(() => false);
  await until(20, "all nodes tell their events", () => take(0)).catch(() => (isComplete = false));
  return isComplete;
}
