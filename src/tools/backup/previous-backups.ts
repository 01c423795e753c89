/** Finds the stored backups that a new backup builds on, and checks that it may be added. Performs no I/O. */
import { counted } from "../../platform/base/plurals.js";
import { UserError } from "../../client/cluster/errors.js";
import { timeText } from "../../platform/format/times.js";
import { type Header, manifestKey } from "./manifest.js";

/** Backups are ordered by time. If clock skew puts the newest one in the future, the next waits at most this long. */
const AHEAD_MAX_MS = 60_000;

interface Next {
  readonly location: string;
  readonly clusterId: string | null;
  readonly hasTopics: boolean;
  readonly nowMs: number;
  readonly allowOtherClusters: boolean;
}

/** @param headers oldest first @returns the backups of the same cluster @throws UserError */
export function predecessors(headers: readonly Header[], next: Next): readonly Header[] {
  const { location, clusterId } = next;
  const last = headers.at(-1);
  if (last !== undefined && last.clusterId !== clusterId && !next.allowOtherClusters)
    throw new UserError(
      `${location} contains backups of cluster ${last.clusterId}, but this is cluster ${clusterId}: use a separate directory or prefix for each cluster. If this cluster replaces the other, add --allow-other-clusters, which keeps the existing backups`,
    );
  const own = headers.filter((one) => one.clusterId === clusterId);
  const newest = own.at(-1);
  if (newest === undefined) return own;
  if (newest.topics.length > 0 && !next.hasTopics)
    throw new UserError(
      `the cluster has no topics, but backup ${newest.id} has ${counted(newest.topics.length, "topic")}: restore that backup first, or use another directory or prefix`,
    );
  if (newest.pointMs - next.nowMs > AHEAD_MAX_MS)
    throw new UserError(
      `backup ${newest.id} is dated ${timeText(newest.pointMs)}, in the future, and would count as newer than this backup: correct this machine's clock, or if the clock is correct, delete ${manifestKey(newest.id)} in ${location}`,
    );
  return own;
}
