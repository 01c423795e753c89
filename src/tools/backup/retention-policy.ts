/** Groups backups into series, and decides which may be pruned. Performs no I/O. All lists are oldest first. */
import { groupBy } from "../../platform/base/group-by.js";
import { UserError } from "../../client/cluster/errors.js";
import { someNames } from "../../platform/format/lists.js";
import type { Header, Measured } from "./manifest.js";
import { type Part, PARTS } from "./include-exclude-options.js";

/** A backup is kept if either limit retains it. */
export interface Keep {
  readonly keep?: number | undefined;
  readonly keepWithin?: number | undefined;
}

/** Whether the cluster denied access to all or some of the part. */
const wasDenied = ({ refused: denied = [] }: Header, part: Part): boolean => denied.some((one) => one.part === part);

/** The parts that were excluded with --without. */
export const unwantedIn = (header: Header): readonly Part[] =>
  header.without.filter((part) => !wasDenied(header, part));

/** Groups backups into series that have the same cluster, topic selection and parts. */
export const seriesIn = <H extends Header>(headers: readonly H[]): readonly (readonly H[])[] => [
  ...groupBy(headers, (one) => JSON.stringify([one.clusterId, one.scope, unwantedIn(one)])).values(),
];

export const clusterOf = ({ clusterId }: Pick<Header, "clusterId">): string => clusterId ?? "unknown";
export const byCluster = <H extends Header>(headers: readonly H[]) => groupBy(headers, clusterOf);

/** @throws UserError if the cluster has no backups */
export function ofCluster<H extends Header>(headers: readonly H[], cluster: string): readonly H[] {
  const clusters = byCluster(headers);
  const own = clusters.get(cluster);
  if (own === undefined)
    throw new UserError(
      `no backup of cluster ${cluster} was found; backups exist for ${someNames([...clusters.keys()])}`,
    );
  return own;
}

export const hasRecords = ({ recordBytes }: Measured): boolean => recordBytes > 0;

/**
 * Returns the last backup with records, if the newest backup has no records and none of that backup's topics. This
 * happens when a cluster is recreated with its old id.
 */
export function lastBeforeLoss(series: readonly Measured[]): Measured | undefined {
  const [newest, full] = [series.at(-1), series.findLast(hasRecords)];
  const ids = new Set(newest?.topics.map(({ id }) => id));
  return full === newest || full?.topics.some(({ id }) => ids.has(id)) === true ? undefined : full;
}

/** The backups to keep in addition to the newest: each is the last to contain something that later backups lack. */
function indispensable(series: readonly Measured[]): readonly (Header | undefined)[] {
  return [
    series.findLast(({ warnings }) => warnings.length === 0),
    ...PARTS.map((part) => series.findLast((one) => !wasDenied(one, part))),
    lastBeforeLoss(series),
  ];
}

/** The topics that only the removed backups contain, each with its last backup. Topics are compared by id. */
export function lostTopics(removed: readonly Header[], left: readonly Header[]) {
  const kept = new Set(left.flatMap(({ topics }) => topics.map(({ id }) => id)));
  const lost = removed.flatMap(({ id: backup, clusterId, topics }) =>
    topics.filter(({ id }) => !kept.has(id)).map(({ name, id }) => ({ topic: name, id, clusterId, backup })),
  );
  return [...new Map(lost.map((one) => [one.id, one])).values()];
}

export function expired(headers: readonly Measured[], { keep = 1, keepWithin = 0 }: Keep, nowMs: number) {
  return seriesIn(headers)
    .flatMap((series) => {
      const staying = indispensable(series);
      return series.slice(0, -Math.max(1, keep)).filter((one) => !staying.includes(one));
    })
    .filter(({ pointMs }) => keepWithin === 0 || nowMs - pointMs > keepWithin);
}
