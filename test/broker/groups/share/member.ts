/** Clients of share groups, over the group APIs of a `GroupSim`. */
import type { Uuid } from "../../../../src/platform/base/branded-id-types.js";
import type { ErrorName } from "../../../../src/protocol/wire/errors.js";
import { context, GroupSim, named, TOPIC_IDS } from "../sim.js";
import { MemoryPersister } from "./memory-persister.js";

export async function started(settings: { readonly [name: string]: number } = {}): Promise<GroupSim> {
  const sim = await GroupSim.started(settings);
  sim.featureLevel = 4;
  return sim;
}

export async function now<T>(sim: GroupSim, promise: Promise<T>): Promise<T> {
  const answer = await sim.now(promise);
  if (answer === "waits") throw new Error("there is nothing to wait for");
  return answer as T;
}

type Says = Partial<Parameters<GroupSim["api"]["shareGroupHeartbeat"]>[0]>;

export class Member {
  epoch = 0;
  intervalMs = 0;
  /** The assigned partitions, in the form "t0", "u1". */
  has: readonly string[] = [];

  constructor(
    readonly sim: GroupSim,
    readonly id: string,
    public topics: readonly string[] = ["t"],
  ) {}

  /** Like Kafka's client, sends its topics when it joins, and rejoins when it is fenced or unknown. */
  async send(says: Says = {}) {
    const sent = says.memberEpoch ?? this.epoch;
    const request = { groupId: "g", memberId: this.id, subscribedTopicNames: sent === 0 ? this.topics : null };
    const answer = await this.sim.api.shareGroupHeartbeat({ ...request, memberEpoch: sent, ...says }, context(1));
    const error = named(answer);
    const isOut = ["FENCED_MEMBER_EPOCH", "UNKNOWN_MEMBER_ID", "GROUP_ID_NOT_FOUND"].includes(error);
    if ((isOut && sent === this.epoch) || (error === "NONE" && sent < 0)) [this.epoch, this.has] = [0, []];
    else if (error === "NONE") {
      this.epoch = answer.memberEpoch ?? 0;
      this.intervalMs = answer.heartbeatIntervalMs ?? 0;
      const assigned = answer.assignment?.topicPartitions;
      this.has = assigned?.flatMap((one) => this.#names(one.topicId, one.partitions)).sort() ?? this.has;
    }
    return answer;
  }

  async beat(says: Says = {}): Promise<ErrorName> {
    return named(await now(this.sim, this.send(says)));
  }

  async leave(): Promise<ErrorName> {
    return await this.beat({ memberEpoch: -1 });
  }

  #names(topicId: Uuid | undefined, partitions: readonly number[] = []): readonly string[] {
    const name = this.sim.topics.find(({ id }) => id === topicId)?.name ?? "?";
    return partitions.map((partition) => `${name}${partition}`);
  }
}

/** Runs three heartbeat rounds: to join, to see the initialized partitions, and to deliver the final assignments. */
export async function settle(...members: readonly Member[]): Promise<void> {
  for (let round = 0; round < 3; round++) for (const member of members) await member.beat();
}

export async function describeGroup(sim: GroupSim, groupId = "g") {
  const { groups } = await now(sim, sim.api.shareGroupDescribe({ groupIds: [groupId] }, context(1)));
  return groups?.[0] ?? {};
}

export function alter(sim: GroupSim, ...offsets: readonly (readonly [string, number, number])[]) {
  const topics = offsets.map(([topicName, partitionIndex, offset]) => ({
    topicName,
    partitions: [{ partitionIndex, startOffset: BigInt(offset) }],
  }));
  return sim.api.alterShareGroupOffsets({ groupId: "g", topics }, context(0));
}

export function deleteOffsets(sim: GroupSim, ...names: readonly string[]) {
  const topics = names.map((topicName) => ({ topicName }));
  return sim.api.deleteShareGroupOffsets({ groupId: "g", topics }, context(0));
}

export async function deleteGroup(sim: GroupSim): Promise<ErrorName> {
  const { results } = await sim.api.deleteGroups({ groupsNames: ["g"] }, context(2));
  return named(results?.[0] ?? {});
}

export function keyOf(topic: "t" | "u", partition: number): string {
  return MemoryPersister.nameOf({ groupId: "g", topicId: TOPIC_IDS[topic], partition });
}
