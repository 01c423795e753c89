import { getOrInsert } from "../maps.js";
import { type Invariant } from "./invariant.js";

/** The first disk with a batch of an epoch is that of its leader. */
export const oneLeaderPerEpoch: Invariant = {
  name: "one-leader-per-epoch",
  source: "KIP-101",
  says: "In each leader epoch, only one broker appends to a partition, and only one process of it.",
  watch(run, { metadata, logs }, violate) {
    const leaders = new Map<string, number>();
    const writers = new Map<string, string>();
    const note = (topicId: string, topic: string, partition: number, epoch: number, leader: number | null) => {
      if (leader === null) return;
      const known = getOrInsert(leaders, `${topicId}/${partition}/${epoch}`, () => leader);
      if (known !== leader)
        violate(`${known} and ${leader} are both leaders of ${topic}-${partition} in epoch ${epoch}`);
    };
    metadata.onRecord.on(({ record, image }) => {
      if (record.kind === "partitions-made")
        record.rows.forEach((row, i) =>
          note(
            record.topicId,
            image.topicById(record.topicId)?.name ?? record.topicId,
            record.first + i,
            row.leaderEpoch,
            row.leader,
          ),
        );
    });
    metadata.onRow.on(({ topic, before, change }) =>
      note(before.topicId, topic, before.index, change.leaderEpoch, change.leader),
    );
    logs.onFirstWritten.on(({ replica, fact }) => {
      const { facts, node } = replica;
      if (run.isDamaged(node)) return;
      const leader = metadata.leaderOf(facts.topicId, facts.partition, fact.epoch);
      if (typeof leader === "number" && run.isDamaged(leader)) return; // its log is only readable up to the damage, so that others seem to have later batches first
      if (leader !== node)
        return violate(
          `node ${node} appends offset ${fact.base} of ${facts.name} in epoch ${fact.epoch}, whose leader is ${leader ?? "unknown"}`,
        );
      const process = run.cluster.node(node).current?.process.name ?? "";
      const writer = getOrInsert(writers, `${facts.topicId}/${facts.partition}/${fact.epoch}`, () => process);
      if (writer !== process)
        violate(
          `${process} appends offset ${fact.base} of ${facts.name} in epoch ${fact.epoch}, in which ${writer} was leader`,
        );
    });
  },
};
