/** Steps that go to the share coordinator: the five APIs of the persister. State batches are written "3-5s2x1": state 2, delivered once. */
import { errorName, until } from "./cluster.mjs";
import { parseRanges, rangesText } from "./ranges.mjs";
import { parsePartition } from "./scene.mjs";

const APIS = {
  initialize: ["InitializeShareGroupState", 0],
  read: ["ReadShareGroupState", 0],
  write: ["WriteShareGroupState", 1],
  delete: ["DeleteShareGroupState", 0],
  summary: ["ReadShareGroupStateSummary", 1],
};

export async function playState(scene, step) {
  const { call, at, stateEpoch = 0, leaderEpoch = 0, start = 0, complete = -1, batches, groupId = scene.group } = step;
  const { topic, partition } = parsePartition(at);
  const topicId = scene.idOf(topic);
  const [name, latest] = APIS[call];
  const stateBatches = parseRanges(batches).map(({ first, last, note }) => {
    const [deliveryState, deliveryCount] = note.match(/\d+/g).map(Number);
    return { firstOffset: BigInt(first), lastOffset: BigInt(last), deliveryState, deliveryCount };
  });
  const fields = {
    partition,
    stateEpoch: call === "delete" ? -1 : stateEpoch, // there it is a tagged field of ours
    leaderEpoch,
    startOffset: BigInt(start),
    deliveryCompleteCount: complete,
    stateBatches,
  };
  const topics =
    step.without === "topics" ? [] : [{ topicId, partitions: step.without === "partitions" ? [] : [fields] }];
  const coordinator = await scene.cluster.coordinator("share", `${scene.group}:${topicId}:${partition}`);
  let one;
  await until("the share coordinator has loaded", async () => {
    one = (await coordinator.ask(name, step.version ?? latest, { groupId, topics })).results[0]?.partitions[0];
    return !["COORDINATOR_LOAD_IN_PROGRESS", "NOT_COORDINATOR"].includes(errorName(one?.errorCode ?? 0));
  });
  if (one === undefined) return { error: "no result" };
  const error = errorName(one.errorCode);
  if (error !== "NONE" || one.startOffset === undefined) return { error };
  const answer = { error, stateEpoch: one.stateEpoch, start: Number(one.startOffset) };
  if (call === "summary") return { ...answer, leaderEpoch: one.leaderEpoch, complete: one.deliveryCompleteCount };
  const ranges = one.stateBatches.map((batch) => ({
    first: Number(batch.firstOffset),
    last: Number(batch.lastOffset),
    note: `s${batch.deliveryState}x${batch.deliveryCount}`,
  }));
  return { ...answer, batches: rangesText(ranges) };
}
