/** Steps that go to the group coordinator: members, offsets, and the APIs of other kinds of groups. */
import { errorName, pause } from "./cluster.mjs";
import { byTopic } from "./scene.mjs";

const SETTLE_MS = 8_000;
const sorted = (values) => [...values].sort().join(" ");

export class GroupSteps {
  #scene;
  #idOf;
  /** By name, as long as the coordinator has accepted them: `{ epoch, previous, topics, assigned }`. */
  #members = new Map();

  constructor(scene, idOf) {
    this.#scene = scene;
    this.#idOf = idOf;
  }

  #ask = (name, version, value) => this.#scene.coordinator.ask(name, version, value);
  #groupOf = ({ groupId }) => groupId ?? this.#scene.group;

  /** Epochs are not compared: how many there are depends on when the share coordinator answers. */
  async heartbeat(step) {
    const { who, epoch = "current", topics = null, rack = null, memberId = this.#idOf(who) } = step;
    const known = this.#members.get(who) ?? { epoch: 1, previous: 1, assigned: [] };
    const epochs = { join: 0, leave: -1, current: known.epoch, previous: known.previous, ahead: known.epoch + 50 };
    const response = await this.#ask("ShareGroupHeartbeat", 1, {
      groupId: this.#groupOf(step),
      memberId,
      memberEpoch: epochs[epoch] ?? epoch,
      rackId: rack,
      subscribedTopicNames: topics?.map(this.#scene.nameOf) ?? null,
    });
    const error = errorName(response.errorCode);
    if (error !== "NONE") return { error };
    const answer = { error, memberId: response.memberId === memberId ? "its own" : response.memberId };
    if (response.memberEpoch < 0) {
      this.#members.delete(who);
      return { ...answer, epoch: response.memberEpoch };
    }
    const hasAdvanced = this.#members.has(who) && response.memberEpoch !== known.epoch;
    this.#members.set(who, {
      epoch: response.memberEpoch,
      previous: hasAdvanced ? known.epoch : response.memberEpoch,
      topics: topics ?? known.topics ?? [],
      assigned: response.assignment === null ? known.assigned : this.#partitionsOf(response.assignment),
    });
    return { ...answer, intervalMs: response.heartbeatIntervalMs, hasAssignment: response.assignment !== null };
  }

  #partitionsOf({ topicPartitions }) {
    return topicPartitions.flatMap(({ topicId, partitions }) =>
      partitions.map((index) => `${this.#scene.topicOfId(topicId)}${index}`),
    );
  }

  /** All members send heartbeats until every partition is assigned and nothing changes any more; then the group is described. */
  async settle() {
    const state = () => JSON.stringify([...this.#members.values()].map(({ epoch, assigned }) => [epoch, assigned]));
    for (const end = Date.now() + SETTLE_MS; Date.now() < end; await pause(5)) {
      const before = state();
      for (const who of this.#members.keys()) await this.heartbeat({ who });
      if (state() === before && this.#isAssigned()) break;
    }
    return this.describe({});
  }

  #isAssigned() {
    const members = [...this.#members.values()];
    const wanted = [...new Set(members.flatMap(({ topics }) => topics))].flatMap((topic) =>
      Array.from({ length: this.#scene.counts.get(topic) ?? 0 }, (_, index) => `${topic}${index}`),
    );
    return sorted(wanted) === sorted(new Set(members.flatMap(({ assigned }) => assigned)));
  }

  /** Who gets which partition depends on the order of hashed ids. So assignments are compared by what they cover, and by their sizes. */
  async describe(step) {
    const asked = { groupIds: [this.#groupOf(step)], includeAuthorizedOperations: true };
    const [group] = (await this.#ask("ShareGroupDescribe", 1, asked)).groups;
    const error = errorName(group.errorCode);
    if (error !== "NONE") return { error };
    const answer = {
      error,
      state: group.groupState,
      assignor: group.assignorName,
      operations: group.authorizedOperations,
    };
    const assignments = group.members.map(({ assignment }) => this.#partitionsOf(assignment));
    for (const [i, one] of group.members.entries()) {
      const who = [...this.#members.keys()].find((name) => this.#idOf(name) === one.memberId) ?? "stranger";
      const isTold = sorted(assignments[i]) === sorted(this.#members.get(who)?.assigned ?? []);
      answer[`${who}.topics`] = sorted(one.subscribedTopicNames.map(this.#scene.topicOfName));
      answer[`${who}.client`] = `${one.clientId} ${one.clientHost} ${one.rackId}`;
      answer[`${who}.isCurrent`] = isTold && one.memberEpoch === group.groupEpoch;
      answer[`${who}.assignedTopics`] = sorted(
        new Set(
          one.assignment.topicPartitions
            .filter(({ partitions }) => partitions.length > 0)
            .map(({ topicName }) => this.#scene.topicOfName(topicName)),
        ),
      );
    }
    const isUniform = new Set(group.members.map((one) => sorted(one.subscribedTopicNames))).size === 1;
    if (isUniform) for (const field of Object.keys(answer)) if (field.endsWith(".assignedTopics")) delete answer[field];
    if (isUniform) answer.sizes = sorted(assignments.map(({ length }) => length));
    return { ...answer, assigned: sorted(new Set(assignments.flat())) };
  }

  async list({ states = [], types = [] }) {
    const { groups } = await this.#ask("ListGroups", 5, { statesFilter: states, typesFilter: types });
    const found = groups.find(({ groupId }) => groupId === this.#scene.group);
    return { listed: found === undefined ? "no" : `${found.groupType} ${found.protocolType} ${found.groupState}` };
  }

  async deleteGroup() {
    const { results } = await this.#ask("DeleteGroups", 2, { groupsNames: [this.#scene.group] });
    return { error: errorName(results[0].errorCode) };
  }

  /** @param at  null: all that the group has */
  async offsets(step) {
    const { at = null, version = 1 } = step;
    const topics = at === null ? null : byTopic(at, (index) => index).map(this.#withName);
    const [group] = (
      await this.#ask("DescribeShareGroupOffsets", version, { groups: [{ groupId: this.#groupOf(step), topics }] })
    ).groups;
    const answer = { error: errorName(group.errorCode) };
    for (const { topicName, partitions } of group.topics)
      for (const { partitionIndex, errorCode, startOffset, leaderEpoch, lag } of partitions) {
        const name = `${this.#scene.topicOfName(topicName)}${partitionIndex}`;
        if (errorCode !== 0) answer[`${name}.error`] = errorName(errorCode);
        else
          Object.assign(answer, {
            [`${name}.start`]: Number(startOffset),
            [`${name}.lag`]: Number(lag),
            [`${name}.leaderEpoch`]: leaderEpoch,
          });
      }
    return answer;
  }

  #withName = ({ topic, partitions }) => ({ topicName: this.#scene.nameOf(topic), partitions });

  async alterOffsets(step) {
    const each = (partitionIndex, at) => ({ partitionIndex, startOffset: BigInt(step.to[at]) });
    const topics = byTopic(Object.keys(step.to), each).map(this.#withName);
    const response = await this.#ask("AlterShareGroupOffsets", 0, { groupId: this.#groupOf(step), topics });
    const answer = { error: errorName(response.errorCode) };
    for (const { topicName, partitions } of response.responses)
      for (const one of partitions)
        answer[`${this.#scene.topicOfName(topicName)}${one.partitionIndex}.error`] = errorName(one.errorCode);
    return answer;
  }

  async deleteOffsets(step) {
    const topics = step.topics.map((topic) => ({ topicName: this.#scene.nameOf(topic) }));
    const response = await this.#ask("DeleteShareGroupOffsets", 0, { groupId: this.#groupOf(step), topics });
    const answer = { error: errorName(response.errorCode) };
    for (const one of response.responses)
      answer[`${this.#scene.topicOfName(one.topicName)}.error`] = errorName(one.errorCode);
    return answer;
  }

  /** A request of consumer groups, with this group's id. */
  async asConsumerGroup({ api }) {
    const groupId = this.#scene.group;
    const name = this.#scene.nameOf("a");
    const partitions = [{ partitionIndex: 0, committedOffset: 1n, committedMetadata: "" }];
    const memberId = this.#idOf("consumer");
    const [version, value, part = (response) => response] = {
      OffsetCommit: [9, { groupId, topics: [{ name, partitions }] }, ({ topics }) => topics[0].partitions[0]],
      OffsetFetch: [9, { groups: [{ groupId, topics: null }] }, ({ groups }) => groups[0]],
      OffsetDelete: [0, { groupId, topics: [{ name, partitions }] }],
      Heartbeat: [4, { groupId, memberId, generationId: 1 }],
      LeaveGroup: [5, { groupId, members: [{ memberId }] }],
      DescribeGroups: [6, { groups: [groupId] }, ({ groups }) => groups[0]],
      ConsumerGroupDescribe: [1, { groupIds: [groupId] }, ({ groups }) => groups[0]],
      ConsumerGroupHeartbeat: [1, { groupId, memberId, memberEpoch: 1 }],
    }[api];
    return { error: errorName(part(await this.#ask(api, version, value)).errorCode) };
  }

  /** Leaves no group behind, in a cluster that outlives the run. */
  async clear() {
    for (const who of [...this.#members.keys()]) await this.heartbeat({ who, epoch: "leave" });
    await this.deleteGroup();
  }
}
