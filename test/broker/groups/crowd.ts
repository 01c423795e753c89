/** Creates many groups, of any kind. */
import { expect } from "vitest";
import { NO_MEMORY_DELAY_MS } from "../../../src/broker/groups/member.js";
import type { ErrorName } from "../../../src/protocol/wire/errors.js";
import { Consumer } from "./consumer.js";
import { Member } from "./share/member.js";
import { context, named, type GroupSim } from "./sim.js";
import { StreamsSim, Thread } from "./streams/sim.js";

export const KINDS = ["classic", "consumer", "share", "streams"] as const;
export const range = (length: number) => Array.from({ length }, (_, i) => i);
export const shareOf = (sim: GroupSim) => sim.groups.world.memoryBudget.shares.groups;

export async function started(partitions = 50, settings: { readonly [name: string]: number } = {}) {
  const sim = await StreamsSim.started({ "group.initial.rebalance.delay.ms": 0, ...settings });
  sim.putTopic("t", partitions);
  sim.putTopic("store", partitions);
  return sim;
}

export async function finished<Result>(sim: GroupSim, work: Promise<Result>): Promise<Result> {
  await sim.clock.advance(100);
  return await work;
}

export async function commit(
  sim: GroupSim,
  groupId: string,
  indexes = range(50),
  committedMetadata = "",
  clientId = "client",
) {
  const partitions = indexes.map((partitionIndex) => ({ partitionIndex, committedOffset: 5n, committedMetadata }));
  const { topics } = await sim.api.offsetCommit(
    { groupId, topics: [{ name: "t", partitions }] },
    { version: 8, clientId },
  );
  return named(topics?.[0]?.partitions?.[0] ?? {});
}

/** Checks that a heartbeat's response is delayed if and only if it is rejected. */
async function beat(sim: GroupSim, response: Promise<Parameters<typeof named>[0]>): Promise<ErrorName> {
  const isDelayed = (await sim.now(response)) === "waits";
  if (isDelayed) await sim.clock.advance(NO_MEMORY_DELAY_MS);
  const error = named(await response);
  expect(isDelayed).toBe(error !== "NONE");
  return error;
}

/** A member joins, and gets an assignment if it is alone. */
export async function join(
  sim: StreamsSim,
  kind: (typeof KINDS)[number],
  groupId: string,
  memberId: string,
): Promise<ErrorName | "waits"> {
  if (kind === "share") return await beat(sim, new Member(sim, memberId).send({ groupId }));
  if (kind === "streams") return await beat(sim, sim.heartbeat({ ...new Thread(sim, memberId).request, groupId }, 1));
  if (kind === "consumer") {
    const request = { groupId, memberId, rebalanceTimeoutMs: 60_000, subscribedTopicNames: ["t"], topicPartitions: [] };
    return await beat(sim, sim.api.consumerGroupHeartbeat(request, context(1)));
  }
  const consumer = new Consumer(sim, { group: groupId, sessionTimeoutMs: 45_000 });
  const joining = consumer.join();
  await sim.clock.advance(2);
  const joined = await sim.now(joining);
  if (joined === "waits") return joined;
  return named(named(joined) === "NONE" ? await sim.answered(consumer.sync({ [consumer.memberId]: "all" })) : joined);
}

export async function deleteGroups(sim: GroupSim, groupsNames: readonly string[]) {
  const { results = [] } = await finished(sim, sim.api.deleteGroups({ groupsNames }, context(2)));
  return [...new Set(results.map(named))];
}
