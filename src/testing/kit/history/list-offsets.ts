/** Adds ListOffsets results to the history: log start offsets, end offsets and timestamp lookups. */
import { brokersResponse, callsOf } from "./decode-recorded-requests.js";
import type { EpochOf } from "./infer-leader-epochs.js";
import type { Source } from "./builder-context.js";
import { shownUnless } from "./timeline.js";
import { itemKey } from "./topic-resolver.js";

const LATEST = -1n;
const EARLIEST = -2n;
const READ_COMMITTED = 1;

export function addListOffsets({ evidence, topics, timeline }: Source, epochOf: EpochOf): void {
  for (const call of callsOf(evidence, "ListOffsets")) {
    const { request, endedMs: atMs } = call;
    if (request.replicaId !== -1) continue;
    const questions = new Map(
      request.topics.flatMap((topic) => topic.partitions.map((one) => [itemKey(topic, one.partitionIndex), one])),
    );
    const stopsAtLastStable = request.isolationLevel === READ_COMMITTED;
    for (const topic of brokersResponse(call)?.topics ?? [])
      for (const partitionResponse of topic.partitions) {
        const question = questions.get(itemKey(topic, partitionResponse.partitionIndex));
        const partition = topics.partition(topic, partitionResponse.partitionIndex, call);
        if (partitionResponse.errorCode !== 0 || question === undefined || partition === null) continue;
        const { timestamp, currentLeaderEpoch } = question;
        const epoch = currentLeaderEpoch >= 0 ? currentLeaderEpoch : epochOf(partition, call);
        const shown = { reader: call.client, partition, epoch, invokedMs: call.sentMs };
        const offset = Number(partitionResponse.offset);
        if (timestamp === EARLIEST) timeline.add({ f: "start", atMs, shown: { ...shown, start: offset } });
        else if (timestamp === LATEST)
          timeline.add(
            { f: "end", atMs, shown: { ...shown, end: offset, fetched: false } },
            shownUnless(!stopsAtLastStable),
          );
        else if (timestamp >= 0n) {
          const isCheckable = !topics.isCompacted(partition.topicId) && (offset >= 0 || !stopsAtLastStable);
          timeline.add(
            { f: "time", atMs, shown: { ...shown, sinceMs: Number(timestamp), offset } },
            shownUnless(isCheckable),
          );
        }
      }
  }
}
