/** Sends ListOffsets to a leader, for the log start offset, the end offset, or the offset of a timestamp. */
import { ListOffsetsRequest, ListOffsetsResponse } from "../../../protocol/wire/messages/02-list-offsets.js";
import type { Partition } from "../oracle/client-operation-types.js";
import type { MetadataCache } from "./metadata-cache.js";
import type { ClientProcess } from "./client-context.js";

const LIST_MS = 5_000;

/**
 * "stable" requests the last stable offset.
 * @returns the offset, null if the request failed, or -1 if no record has that timestamp or a later one
 */
export async function listOffset(
  body: ClientProcess,
  view: MetadataCache,
  partition: Partition,
  what: "earliest" | "latest" | "stable" | { readonly sinceMs: number },
): Promise<number | null> {
  const { context, name, versions } = body;
  const leader = view.leader(partition);
  const link = leader === null ? null : await view.live(leader.id);
  if (leader === null || link === null) {
    await view.refresh();
    return null;
  }
  const { epoch } = leader;
  const invokedMs = context.nowMs();
  const timestamp = what === "latest" || what === "stable" ? -1n : what === "earliest" ? -2n : BigInt(what.sinceMs);
  const response = await link.ask(
    ListOffsetsRequest,
    ListOffsetsResponse,
    versions.listOffsets,
    {
      replicaId: -1,
      isolationLevel: what === "stable" ? 1 : 0,
      topics: [
        {
          name: partition.topic,
          partitions: [{ partitionIndex: partition.index, currentLeaderEpoch: epoch, timestamp }],
        },
      ],
      timeoutMs: LIST_MS,
    },
    LIST_MS,
  );
  const found = response.ok ? response.body.topics[0]?.partitions[0] : undefined;
  context.tally(!response.ok ? "info" : found?.errorCode === 0 ? "ok" : "fail");
  if (found === undefined || found.errorCode !== 0) {
    await view.refresh();
    return null;
  }
  const offset = Number(found.offset);
  const shown = { reader: name, partition, epoch, invokedMs };
  if (what === "latest") context.add({ f: "end", shown: { ...shown, end: offset, fetched: false } });
  if (what === "earliest") context.add({ f: "start", shown: { ...shown, start: offset } });
  if (typeof what === "object") context.add({ f: "time", shown: { ...shown, sinceMs: what.sinceMs, offset } });
  return offset;
}
