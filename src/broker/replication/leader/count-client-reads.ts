/** Counts what clients read. Followers' fetches are not counted. */
import type { World } from "../../../platform/world/world.js";
import type { ErrorName } from "../../../protocol/wire/errors.js";
import type { ReadRecords } from "../../log/read/read-records.js";
import type { FetchedPartition, Lookup } from "../request-types.js";
import { isFailure } from "../topic-client-traffic-counters.js";

export function countReads(
  lookups: readonly Lookup[],
  reads: readonly (ReadRecords | ErrorName | null)[],
  partitions: readonly FetchedPartition[],
  clock: World["clock"],
): void {
  let wallMs: number | undefined; // read once, and only for a response with records
  for (let i = 0; i < lookups.length; i++) {
    const traffic = lookups[i]?.replica?.traffic;
    const found = partitions[i];
    if (traffic === undefined || found === undefined) continue;
    traffic.fetchRequests++;
    traffic.bytesOut += found.bytes;
    if (found.error !== "NONE" && isFailure(found.error)) traffic.failedFetchRequests++;
    const read = found.bytes === 0 ? null : reads[i];
    if (read != null && typeof read !== "string")
      traffic.history.countOut((wallMs ??= clock.wallMs()), read.next - read.begin, found.bytes);
  }
}
