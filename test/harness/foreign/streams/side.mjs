/** One broker of a comparison, and members of streams groups that say what they are told to. Answers are reduced to what both brokers have to agree on. */
import { KafkaClient } from "../../../../dist/client/cluster/kafka-client.js";
import { openLog } from "../../../../dist/platform/host/logging/logger.js";
import { NO_RPC } from "../../../../dist/platform/host/rpc/no-rpc.js";
import { makeWorld } from "../../../../dist/platform/host/create-real-world.js";
import { APIS } from "../../../../dist/protocol/wire/supported-apis.js";
import { errorName } from "../../../../dist/protocol/wire/errors.js";
import { pause, until } from "../nodes.mjs";

const GROUP_RESOURCE = 32;
const MISSING_INTERNAL_TOPICS = 3;
const NO_TASKS = { activeTasks: [], standbyTasks: [], warmupTasks: [] };

const countOf = (list) => list.reduce((sum, { partitions }) => sum + partitions.length, 0);
const sum = (items, of) => items.reduce((total, one) => total + of(one), 0);

export class Side {
  static async open(address) {
    const [host, port] = address.split(":");
    const log = openLog({ level: "silent", write: () => undefined });
    const world = makeWorld({ root: ".", syncClass: "data", rpc: NO_RPC, log, onHalt: () => undefined });
    const side = new Side();
    side.client = await KafkaClient.connect(world, [{ host, port: Number(port) }], 30_000);
    return side;
  }

  ask(name, body, newest) {
    const { request, response } = APIS.find((api) => api.name === name);
    return this.client.broker.request(request, response, body, newest);
  }

  /** Creates the topics, and waits until groups and transactions have their coordinators. */
  async prepare(topics, transactionalId) {
    const wanted = Object.entries(topics).map(([name, numPartitions]) => ({
      name,
      numPartitions,
      replicationFactor: 1,
    }));
    await this.ask("CreateTopics", { topics: wanted, timeoutMs: 30_000 });
    await until(60, "there are coordinators", async () => {
      for (const keyType of [0, 1]) await this.ask("FindCoordinator", { keyType, coordinatorKeys: [transactionalId] });
      const { errorCode, producerId, producerEpoch } = await this.ask("InitProducerId", { transactionalId, transactionTimeoutMs: 60_000 }, 4); // prettier-ignore
      this.producer = { transactionalId, producerId, producerEpoch };
      const groups = await this.ask("OffsetFetch", { groups: [..."abcdefgh"].map((groupId) => ({ groupId, topics: [] })) }, 9); // prettier-ignore
      return errorCode === 0 && groups.groups.every((one) => one.errorCode === 0);
    });
  }

  /** Deletes the topics and groups with this prefix. */
  async clean(prefix) {
    const { topics } = await this.ask("Metadata", { topics: null });
    const own = topics.filter(({ name }) => name.startsWith(prefix)).map(({ name }) => ({ name }));
    await this.ask("DeleteTopics", { topics: own, timeoutMs: 30_000 });
    const groupsNames = (await this.ask("ListGroups", {})).groups.map(({ groupId }) => groupId);
    await this.ask("DeleteGroups", { groupsNames: groupsNames.filter((id) => id.startsWith(prefix)) });
  }

  async begin(groupId, settings = {}) {
    this.groupId = groupId;
    this.members = new Map();
    await this.set({ "streams.assignment.interval.ms": 0, "streams.initial.rebalance.delay.ms": 0, ...settings });
  }

  async set(settings) {
    const resource = { resourceType: GROUP_RESOURCE, resourceName: this.groupId };
    const configs = Object.entries(settings).map(([name, value]) => ({
      name,
      configOperation: 0,
      value: String(value),
    }));
    const { responses } = await this.ask("IncrementalAlterConfigs", { resources: [{ ...resource, configs }] });
    await until(10, "the settings are in force", async () => {
      if (responses[0].errorCode !== 0) return true;
      const { results } = await this.ask("DescribeConfigs", { resources: [{ ...resource, configurationKeys: null }] });
      return configs.every(({ name, value }) =>
        results[0].configs.some((one) => one.name === name && one.value === value),
      );
    });
    await pause(50); // Kafka shows them a moment before its coordinator has them
    return errorName(responses[0].errorCode);
  }

  member(id) {
    if (!this.members.has(id)) this.members.set(id, { epoch: 1, tasks: NO_TASKS, statuses: [], isIn: false });
    return this.members.get(id);
  }

  join(id, topology, fields = {}) {
    return this.beat(id, {
      memberEpoch: 0,
      rebalanceTimeoutMs: 60_000,
      processId: id,
      topology,
      ...NO_TASKS,
      ...fields,
    });
  }

  async beat(id, fields = {}) {
    const member = this.member(id);
    const request = { groupId: this.groupId, memberId: id, memberEpoch: member.epoch, ...member.tasks, ...fields };
    const answer = await this.ask("StreamsGroupHeartbeat", { endpointInformationEpoch: -1, ...request });
    if (answer.errorCode !== 0) return errorName(answer.errorCode);
    const { memberEpoch, activeTasks, standbyTasks, warmupTasks } = answer;
    member.isIn = memberEpoch > 0;
    member.statuses = answer.status.map(({ statusCode }) => statusCode);
    member.endpoints = answer.partitionsByUserEndpoint;
    if (member.isIn) member.epoch = memberEpoch;
    if (activeTasks !== null) member.tasks = { activeTasks, standbyTasks, warmupTasks };
    if (!member.isIn) member.tasks = NO_TASKS;
    return `NONE [${member.statuses}]${member.isIn ? "" : ` ${memberEpoch}`}`;
  }

  /** Enough heartbeats for every task to be revoked and assigned. */
  async settle() {
    for (let round = 0; round < 5; round++) for (const [id, { isIn }] of this.members) if (isIn) await this.beat(id);
  }

  async awaitTopics(id) {
    await until(30, "the internal topics are there", async () => {
      if (this.member(id).isIn) await this.beat(id);
      return !this.member(id).statuses.includes(MISSING_INTERNAL_TOPICS);
    });
  }

  async leaveAll() {
    for (const [id, { isIn }] of this.members) if (isIn) await this.beat(id, { memberEpoch: -1 });
  }

  /** Without the choices of the assignor. @param withEpochs false where they depend on the time that topics take to be created */
  async describe({ withEpochs = true } = {}) {
    const [group] = (await this.ask("StreamsGroupDescribe", { groupIds: [this.groupId] })).groups;
    const listed = (await this.ask("ListGroups", {})).groups.find(({ groupId }) => groupId === this.groupId);
    const members = group.members.toSorted((a, b) => (a.memberId < b.memberId ? -1 : 1));
    const tasks = ["assignment", "targetAssignment"].flatMap((which) =>
      ["activeTasks", "standbyTasks"].map((role) => sum(members, (one) => countOf(one[which][role]))),
    );
    // Kafka fills in the partitions of internal topics only at times, so the topics themselves are asked.
    const internal = (group.topology?.subtopologies ?? []).flatMap((one) => [...one.repartitionSourceTopics, ...one.stateChangelogTopics]); // prettier-ignore
    const { topics } = await this.ask("Metadata", { topics: internal.map(({ name }) => ({ name })), allowAutoTopicCreation: false }); // prettier-ignore
    for (const one of internal) one.partitions = topics.find(({ name }) => name === one.name).partitions.length;
    return JSON.stringify({
      error: errorName(group.errorCode),
      state: group.groupState,
      listed: listed?.protocolType === "" ? undefined : listed, // a group of offsets alone goes with its last offset here, and later in Kafka
      epochs: withEpochs && [group.groupEpoch, group.assignmentEpoch, ...members.map((one) => one.memberEpoch)],
      tasks,
      members: members.map(({ assignment: _, targetAssignment: __, memberEpoch: ___, ...rest }) => rest),
      told: [...this.members].flatMap(([id, { isIn, statuses }]) => (isIn ? [`${id} [${statuses}]`] : [])),
      topology: group.topology,
    });
  }

  /** The partitions that all endpoints have together, as the member was told. */
  endpoints(id) {
    const list = this.member(id).endpoints ?? [];
    const each = (role) => list.flatMap((one) => one[role]).flatMap(({ topic, partitions }) => partitions.map((n) => `${topic}-${n}`)); // prettier-ignore
    const hosts = new Set(list.map(({ userEndpoint }) => `${userEndpoint.host}:${userEndpoint.port}`));
    return JSON.stringify([[...hosts].sort(), each("activePartitions").sort(), each("standbyPartitions").sort()]);
  }

  async commit(memberId, epoch, name, partitionIndex, offset = 1) {
    const topics = [{ name, partitions: [{ partitionIndex, committedOffset: BigInt(offset), committedMetadata: "" }] }];
    const body = { groupId: this.groupId, memberId, generationIdOrMemberEpoch: epoch, topics };
    return errorName((await this.ask("OffsetCommit", body, 9)).topics[0].partitions[0].errorCode);
  }

  async commitInTransaction(memberId, generationIdOrMemberEpoch, name, partitionIndex, offset = 1) {
    const { groupId, producer } = this;
    const topics = [{ name, partitions: [{ partitionIndex, committedOffset: BigInt(offset), committedMetadata: "" }] }];
    await this.#addGroup();
    const answer = await this.ask(
      "TxnOffsetCommit",
      { ...producer, groupId, memberId, generationIdOrMemberEpoch, topics },
      3,
    );
    await this.ask("EndTxn", { ...producer, committed: true }, 3);
    await this.#addGroup(); // is refused until the markers are written
    return errorName(answer.topics[0].partitions[0].errorCode);
  }

  #addGroup() {
    const body = { ...this.producer, groupId: this.groupId };
    return until(10, "a transaction begins", async () => (await this.ask("AddOffsetsToTxn", body, 3)).errorCode === 0);
  }

  async fetch(memberId, memberEpoch, name) {
    const asked = { groupId: this.groupId, memberId, memberEpoch, topics: [{ name, partitionIndexes: [0] }] };
    const [group] = (await this.ask("OffsetFetch", { groups: [asked] }, 9)).groups;
    return `${errorName(group.errorCode)} ${group.topics[0]?.partitions[0]?.committedOffset}`;
  }

  /** Only in a streams group: one of offsets alone goes with its last offset here, and later in Kafka. */
  async deleteOffset(name) {
    if ((await this.ask("StreamsGroupDescribe", { groupIds: [this.groupId] })).groups[0].errorCode !== 0) return "";
    const topics = [{ name, partitions: [{ partitionIndex: 0 }] }];
    const answer = await this.ask("OffsetDelete", { groupId: this.groupId, topics });
    return `${errorName(answer.errorCode)} ${errorName(answer.topics[0]?.partitions[0]?.errorCode ?? 0)}`;
  }

  async deleteGroup() {
    return errorName((await this.ask("DeleteGroups", { groupsNames: [this.groupId] })).results[0].errorCode);
  }

  /** A classic member joins, does `meanwhile`, and leaves. */
  async visitClassic(meanwhile = () => "") {
    const { groupId } = this;
    const protocols = [{ name: "stream", metadata: Buffer.from([0, 0, 0, 0, 0, 0, 255, 255, 255, 255]) }];
    const body = { groupId, sessionTimeoutMs: 30_000, rebalanceTimeoutMs: 30_000, protocolType: "consumer", protocols };
    const joined = await this.ask("JoinGroup", body, 3);
    const during = await meanwhile();
    const left = await this.ask("LeaveGroup", { groupId, memberId: joined.memberId || "nobody" }, 2);
    return `${errorName(joined.errorCode)} ${during} ${errorName(left.errorCode)}`;
  }

  /** Requests for groups of other kinds. */
  async askAsOthers(memberId) {
    const { groupId } = this;
    const answers = [
      await this.ask("Heartbeat", { groupId, memberId, generationId: 1 }),
      await this.ask("SyncGroup", { groupId, memberId, generationId: 1 }, 3),
      (await this.ask("DescribeGroups", { groups: [groupId] })).groups[0],
      (await this.ask("ConsumerGroupDescribe", { groupIds: [groupId] })).groups[0],
    ];
    return answers.map(({ errorCode }) => errorName(errorCode)).join(" ");
  }

  async joinAsConsumer() {
    const member = { groupId: this.groupId, memberId: "consumer", rebalanceTimeoutMs: 1_000, topicPartitions: [] };
    return errorName((await this.ask("ConsumerGroupHeartbeat", { ...member, subscribedTopicNames: [] })).errorCode);
  }
}
