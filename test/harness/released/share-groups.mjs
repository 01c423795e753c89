// The steps of check-upgrade.mjs about share groups. They speak Kafka's protocol with the codecs of the build in the current folder, so that they see each error and its message.
import { once } from "node:events";
import { connect } from "node:net";
import { resolve } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { pathToFileURL } from "node:url";

const built = async (file) => (await import(pathToFileURL(resolve("dist", file)).href)).default;
const { messagesOf } = await built("protocol/wire/supported-apis.js");
const { errorName } = await built("protocol/wire/errors.js");
const { decodeResponse, encodeRequestFrame, FrameSplitter } = await built("protocol/wire/frame.js");

const groupId = "workers";
const memberId = "d29ya2VyLW51bWJlci1vbg";
const topic = "jobs";

/** Runs `talk` with a function that sends a request in its newest version. */
async function withBroker(port, talk) {
  const socket = connect(port, "127.0.0.1");
  const splitter = new FrameSplitter(1 << 24);
  socket.on("data", (chunk) => {
    for (const frame of splitter.push(chunk)) socket.emit("frame", frame);
  });
  socket.on("error", () => {}); // `once` rejects with it
  socket.on("end", () => socket.destroy(new Error(`the broker at port ${port} has closed the connection`)));
  try {
    return await talk(async (api, body) => {
      const { request, response } = messagesOf(api);
      const version = request.versions[1];
      for (const part of encodeRequestFrame(request, version, { correlationId: 1, clientId: "upgrade" }, body))
        socket.write(part);
      const [frame] = await once(socket, "frame", { signal: AbortSignal.timeout(30_000) });
      return decodeResponse(response, version, frame).body;
    });
  } finally {
    socket.destroy();
  }
}
const askOnce = (port, api, body) => withBroker(port, (ask) => ask(api, body));

/** Repeats `attempt` until `isWanted` says yes to its result. */
export async function until(what, attempt, isWanted) {
  for (const endMs = Date.now() + 60_000; ; await sleep(100)) {
    const found = await attempt().catch((error) => ({ failure: error.message }));
    if (found.failure === undefined && isWanted(found)) return found;
    if (Date.now() > endMs)
      throw new Error(`${what}: ${JSON.stringify(found, (_, one) => (typeof one === "bigint" ? String(one) : one))}`);
  }
}

export async function askCoordinator(port, api, body, group = groupId) {
  const [found] = (await askOnce(port, "FindCoordinator", { coordinatorKeys: [group] })).coordinators;
  if (found.errorCode !== 0) throw new Error(`no coordinator: ${found.errorMessage}`);
  return askOnce(found.port, api, body);
}
const join = (port) =>
  askCoordinator(port, "ShareGroupHeartbeat", { groupId, memberId, subscribedTopicNames: [topic] });

async function shareVersion(port) {
  const software = { clientSoftwareName: "upgrade", clientSoftwareVersion: "1" };
  const { finalizedFeatures } = await askOnce(port, "ApiVersions", software);
  return finalizedFeatures.find(({ name }) => name === "share.version")?.maxVersionLevel ?? 0;
}

const SETTINGS = [
  [32, groupId, "share.auto.offset.reset", "earliest"],
  [32, groupId, "errors.deadletterqueue.topic.name", "dlq.workers"],
  [2, topic, "errors.deadletterqueue.group.enable", "true"],
  [16, "everybody", "metrics", "*"],
];

/** With all nodes on this build: what an operator does before the first share consumer leaves the way back open. @param hasRisen the cluster began at the level of share groups */
export async function prepare(port, hasRisen) {
  const resources = (resourceType, resourceName, name, value) => [
    { resourceType, resourceName, configs: [{ name, value }] },
  ];
  for (const setting of SETTINGS)
    await until(
      `${setting[2]} is not set`,
      () => askOnce(port, "IncrementalAlterConfigs", { resources: resources(...setting) }),
      ({ responses }) => responses[0].errorCode === 0,
    );
  await until(
    "a share group that does not exist is described",
    () => askCoordinator(port, "ShareGroupDescribe", { groupIds: [groupId] }),
    ({ groups }) => errorName(groups[0].errorCode) === "GROUP_ID_NOT_FOUND",
  );
  await askCoordinator(port, "DescribeShareGroupOffsets", { groups: [{ groupId, topics: null }] });
  await askCoordinator(port, "AlterShareGroupOffsets", { groupId }); // of no partition
  await askCoordinator(port, "DeleteShareGroupOffsets", { groupId, topics: [{ topicName: topic }] });
  if (!hasRisen && (await shareVersion(port)) !== 0) throw new Error("share.version is on before any share consumer");
}

const isRefused =
  (advice) =>
  ({ errorCode, errorMessage }) =>
    errorName(errorCode) === "COORDINATOR_NOT_AVAILABLE" && advice.test(errorMessage);

/** Node 3 runs the released build, and may be the active controller. */
export async function refusedBesideOlder(port) {
  await until(
    "a share group is not refused beside an older node",
    () =>
      askOnce(port, "AlterShareGroupOffsets", {
        groupId,
        topics: [{ topicName: topic, partitions: [{ partitionIndex: 0 }] }],
      }),
    isRefused(/^Share groups require a newer feature level: .*upgrade (node 3|all nodes)/),
  );
}

/** Node 3 has stopped, and may come back with the released build. */
export async function refusedWithoutOlder(port) {
  const advice = /^Share groups require a newer feature level: .*upgrade node 3;/;
  await until("a share consumer is not told of the older node", () => join(port), isRefused(advice));
  if ((await shareVersion(port)) !== 0) throw new Error("share.version is on while an older node is registered");
}

/** The first share consumer raises the level, and gets the records that were there before, by a setting that has been through the way back. */
export async function consume(port, count) {
  let { memberEpoch, assignment } = await until(
    "the first share consumer does not join",
    () => join(port),
    (one) => one.errorCode === 0,
  );
  const beat = async () => {
    const response = await askCoordinator(port, "ShareGroupHeartbeat", { groupId, memberId, memberEpoch });
    if (response.errorCode === 0) [memberEpoch, assignment] = [response.memberEpoch, response.assignment ?? assignment];
    return response;
  };
  await until("the share consumer gets no partition", beat, () => assignment?.topicPartitions.length === 1);
  await until(
    "share.version is not on",
    () => shareVersion(port),
    (version) => version === 2,
  );
  const [{ topicId }] = assignment.topicPartitions;
  const session = { groupId, memberId, topics: [{ topicId, partitions: [{ partitionIndex: 0 }] }] };
  const work = async () => {
    const { brokers, topics } = await askOnce(port, "Metadata", { topics: [{ name: topic }] });
    return withBroker(brokers.find(({ nodeId }) => nodeId === topics[0].partitions[0].leaderId).port, async (ask) => {
      const fetched = await ask("ShareFetch", {
        ...session,
        maxWaitMs: 1_000,
        minBytes: 1,
        maxRecords: count,
        batchSize: count,
      });
      const acquired = fetched.responses[0]?.partitions[0]?.acquiredRecords ?? [];
      const acknowledgementBatches = acquired.map((batch) => ({ ...batch, acknowledgeTypes: [1] }));
      const partitions = [{ partitionIndex: 0, acknowledgementBatches }];
      await ask("ShareAcknowledge", { ...session, shareSessionEpoch: -1, topics: [{ topicId, partitions }] });
      return { acquired };
    });
  };
  await until("the share consumer gets no records", work, ({ acquired }) => acquired[0]?.firstOffset === 0n);
  await until(
    "the records are not acknowledged",
    () => askCoordinator(port, "DescribeShareGroupOffsets", { groups: [{ groupId, topics: null }] }),
    ({ groups }) => groups[0].topics[0]?.partitions[0]?.startOffset === BigInt(count),
  );
}
