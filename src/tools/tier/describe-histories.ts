/** Describes the histories of a topic, so that an operator can choose one. No I/O. */
import type { StoredPartition } from "../../client/admin/tier-restore.js";
import { groupBy } from "../../platform/base/group-by.js";
import { timeText } from "../../platform/format/times.js";

interface Tip {
  readonly end: number;
  readonly writtenMs: number;
}

/** Each partition's chosen manifest, or else its choices. */
const tipsOf = (partitions: readonly StoredPartition[]) =>
  partitions.flatMap(({ partition, described, manifest, end, choices = [] }) =>
    (described === null ? choices : [{ ...described, manifest, end }]).map((tip) => ({ ...tip, partition })),
  );

function tipsText(tips: readonly (Tip & { readonly partition: number })[]): string {
  const ends = Array.from(groupBy(tips, ({ partition }) => partition).values(), (its) =>
    Math.max(...its.map(({ end }) => end)),
  );
  const writtenMs = tips.reduce((max, tip) => Math.max(max, tip.writtenMs), 0);
  return `${ends.reduce((sum, end) => sum + end, 0)} offsets, last written ${timeText(writtenMs)}`;
}

/** @returns null if no partition has a manifest */
export function historyText(partitions: readonly StoredPartition[]): string | null {
  const tips = tipsOf(partitions);
  if (tips.length === 0) return null;
  const sources = partitions.flatMap(({ inherited }) => inherited?.at(-1) ?? []);
  const inherited = sources.reduce((sum, { end }) => sum + end, 0);
  const origin =
    sources[0] === undefined ? "the original" : `restored from ${sources[0].prefix} at ${inherited} offsets`;
  return `${tipsText(tips)}; ${origin}`;
}

/**
 * The options that choose among the histories within one prefix, or null if there is only one.
 * @param choice what `--from` already has after the prefix
 */
export function choicesText(prefix: string, choice: string, partitions: readonly StoredPartition[]): string | null {
  const open = partitions.filter(({ choices = [] }) => choices.length > 0);
  const created = partitions.filter(({ state }) => state === "absent");
  const byCluster = groupBy(tipsOf([...new Set([...open, ...created])]), ({ clusterId = "" }) => clusterId);
  if (open.length === 0 && byCluster.size <= 1) return null;
  const forked = byCluster.size === 1 ? open.find(({ choices = [] }) => choices.length > 1) : undefined;
  const options =
    forked === undefined
      ? Array.from(byCluster, ([id, tips]) => `${id}  (written by that cluster: ${tipsText(tips)})`)
      : tipsOf([forked]).map(
          (tip) =>
            `${choice === "" ? "" : `${choice},`}${tip.manifest}  (partition ${tip.partition}: ${tipsText([tip])})`,
        );
  return `${prefix} has several histories: choose one with${options.map((one) => `\n  --from=${prefix}@${one}`).join("")}`;
}

const restoredEnd = (source: string, restored: StoredPartition | undefined) =>
  restored?.inherited?.find(({ prefix }) => prefix === source)?.end ?? 0;

/** The partitions in which a source of the restored topic has records beyond those that were restored. */
export function partitionsAhead(source: string, its: readonly StoredPartition[], restored: readonly StoredPartition[]) {
  const ahead = tipsOf(its).filter(({ partition, end }) => end > restoredEnd(source, restored[partition]));
  return [...new Set(ahead.map(({ partition }) => partition))];
}

/** The partitions of a prefix with segments that no usable manifest lists, unless `restored` has inherited them. */
export const partitionsUnlisted = (
  prefix: string,
  its: readonly StoredPartition[],
  restored: readonly StoredPartition[] = [],
) => its.filter(({ partition, unlistedEnd = 0 }) => unlistedEnd > restoredEnd(prefix, restored[partition]));

/**
 * The prefixes that only keep records for a restored topic, whose cluster has claimed them and deleted their manifests.
 * Missing manifests alone prove nothing: the original may have lost them while a rehearsal's are intact.
 */
export function endedHistories(byPrefix: ReadonlyMap<string, readonly StoredPartition[]>): readonly string[] {
  const claimed = [...byPrefix.values()]
    .flat()
    .flatMap(({ described, inherited = [] }) => (described?.hasClaimedSources === true ? inherited : []));
  return [...new Set(claimed.map(({ prefix }) => prefix))].filter(
    (one) => tipsOf(byPrefix.get(one) ?? []).length === 0,
  );
}
