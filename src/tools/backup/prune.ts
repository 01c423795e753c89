/** `kontiki backup prune`: removes old manifests, and then the data files that no manifest references. */
import { counted } from "../../platform/base/plurals.js";
import type { World } from "../../platform/world/world.js";
import { nullOnError, UserError } from "../../client/cluster/errors.js";
import { timeText } from "../../platform/format/times.js";
import type { Ask } from "../common/prompts-and-progress.js";
import { someNames } from "../../platform/format/lists.js";
import { sizeText } from "../../platform/format/sizes.js";
import { forEachConcurrently } from "./throttle.js";
import { readManifest, requireCatalog, withRecordBytes } from "./catalog.js";
import {
  chunkKey,
  CorruptBackupError,
  DATA,
  type Header,
  idOf,
  isDataFile,
  manifestKey,
  type Measured,
  sum,
} from "./manifest.js";
import { whileRunning } from "./lock-files.js";
import {
  byCluster,
  clusterOf,
  expired,
  hasRecords,
  type Keep,
  lostTopics,
  ofCluster,
  seriesIn,
} from "./retention-policy.js";
import type { Store } from "./store/store.js";

const UNFINISHED_MS = 86_400_000;
const NAMED_TOPICS = 20;
const VERSIONED =
  "the bucket has versioning enabled: the removed records still exist and use storage until a lifecycle rule expires noncurrent versions";

export interface PruneOptions extends Keep {
  readonly dryRun?: boolean | undefined;
  /** The id of a backup that must be kept. Only backups of the same cluster are removed. */
  readonly spare?: string;
  /** All backups of this cluster are removed, and no other. */
  readonly removeCluster?: string | undefined;
  /** Allows `removeCluster` even if that cluster has the newest backup with records. */
  readonly yes?: boolean | undefined;
}

export async function prune(store: Store, world: Pick<World, "clock" | "random">, options: PruneOptions) {
  const { dryRun = false } = options;
  return whileRunning(store, world, "prune", async (running) => {
    const isBusy = (await running.sees("backup")) || (await running.sees("prune"));
    const versioned = store.keepsVersions === true;
    if (isBusy) {
      const text = "nothing was removed: a backup or another prune is running, or was killed in the last 5 minutes";
      if (options.removeCluster !== undefined) throw new UserError(text);
      return { text, data: { skipped: true, backups: [], files: 0, bytes: 0, versioned, lostTopics: [] } };
    }
    const { damaged: corrupt, archived, ...catalog } = await requireCatalog(store);
    if (archived.length > 0)
      throw new UserError(
        `nothing was removed: archived manifests cannot be read, and may refer to any data file; retrieve or delete ${someNames(archived.map(manifestKey))} in ${store.location}`,
      );
    const headers = await withRecordBytes(store, catalog.headers);
    // A clock that is ahead of the store's must not expire backups early.
    const nowMs = world.clock.wallMs() + Math.min(0, store.clockOffsetMs ?? 0);
    const old = removable(headers, options, nowMs);
    // The catalog does not verify checksums, and a corrupt header can make a backup appear expired.
    for (const { id } of old) await requireIntact(store, id);
    const left = headers.filter((one) => !old.includes(one));
    const files = await unusedFiles(store, [...corrupt, ...left.map(({ id }) => id)], successors(headers, old));
    const remove = async (key: string) => {
      running.check();
      if (!dryRun) await store.remove(key);
    };
    await forEachConcurrently(old, ({ id }) => remove(manifestKey(id)));
    await forEachConcurrently(files, ({ key }) => remove(key));
    const isOurs = (key: string) => isDataFile(key) || idOf(key) !== null;
    const clearing = dryRun ? Promise.resolve(0) : store.removeUnfinished(nowMs - UNFINISHED_MS, isOurs);
    const bytes = sum(files, (one) => one.bytes);
    const what = `${counted(old.length, "backup")} and ${counted(files.length, "data file")} (${sizeText(bytes)})`;
    const clusters = byCluster(left).size;
    const lost = lostTopics(old, left);
    const parts = [
      `${dryRun ? "would remove" : "removed"} ${what}`,
      `${counted(left.length, "backup")} left${clusters > 1 ? `, of ${clusters} clusters` : ""}`,
      ...(lost.length === 0
        ? []
        : [`no remaining backup ${dryRun ? "would contain" : "contains"} topic ${lostText(lost, left)}`]),
      // Many bucket policies forbid this cleanup.
      ...((await nullOnError(clearing)) === null ? ["unfinished uploads could not be cleared"] : []),
      ...(versioned && old.length + files.length > 0 ? [VERSIONED] : []),
    ];
    return {
      text: parts.join("; "),
      data: {
        skipped: false,
        backups: old.map(({ id }) => id),
        files: files.length,
        bytes,
        versioned,
        lostTopics: lost,
      },
    };
  });
}

function lostText(lost: readonly { readonly topic: string }[], left: readonly Header[]): string {
  const kept = new Set(left.flatMap(({ topics }) => topics.map(({ name }) => name)));
  const names = lost.map(({ topic }) =>
    kept.has(topic) ? `${topic} (only a different topic with the same name)` : topic,
  );
  return someNames([...new Set(names)], NAMED_TOPICS);
}

/** Prompts before the prune starts, because a running prune blocks backups. @throws UserError if not confirmed */
export async function confirmRemoval(
  store: Store,
  cluster: string,
  ask: Ask,
  { yes }: Pick<PruneOptions, "yes"> = {},
): Promise<void> {
  const all = allOfCluster(await withRecordBytes(store, (await requireCatalog(store)).headers), cluster, { yes });
  const { pointMs, topics, bytes } = all.at(-1) as Header; // `all` is not empty
  const newest = `${timeText(pointMs)}, with ${counted(topics.length, "topic")} and ${sizeText(bytes)}`;
  if (
    !(await ask(
      `This removes ${counted(all.length, "backup")} of cluster ${cluster}. The newest backup is from ${newest}.`,
    ))
  )
    throw new UserError("nothing was removed");
}

function removable(headers: readonly Measured[], options: PruneOptions, nowMs: number): readonly Header[] {
  if (options.removeCluster !== undefined) return allOfCluster(headers, options.removeCluster, options);
  const spared = headers.find(({ id }) => id === options.spare);
  const own = headers.filter(({ clusterId }) => options.spare === undefined || clusterId === spared?.clusterId);
  return expired(own, options, nowMs).filter((one) => one !== spared);
}

/**
 * Returns all backups of a cluster for removal.
 * @throws UserError if it has none, if no useful backup would remain, or if the cluster appears to be in use
 */
function allOfCluster(headers: readonly Measured[], cluster: string, { yes }: Pick<PruneOptions, "yes">) {
  const all = ofCluster(headers, cluster);
  const others = headers.filter((one) => clusterOf(one) !== cluster);
  const [own, other] = [all.findLast(hasRecords), others.findLast(hasRecords)];
  if (others.length === 0 || (own !== undefined && other === undefined))
    throw new UserError(
      `nothing was removed: no other cluster has a backup with records in this location; first restore to a new cluster, and back up that cluster`,
    );
  if (own !== undefined && other !== undefined && other.pointMs <= own.pointMs && yes !== true)
    throw new UserError(
      `nothing was removed: cluster ${cluster} has the newest backup with records, from ${timeText(own.pointMs)}, so that cluster may still be in use; the newest backup of cluster ${clusterOf(other)} is from ${timeText(other.pointMs)}. Check the cluster id, or add --yes`,
    );
  return all;
}

/**
 * The ids of the backups that replace the removed ones: the newest of their series, or else the newest with records.
 */
function successors(headers: readonly Measured[], removed: readonly Header[]): readonly string[] {
  const stays = (header: Header) => !removed.includes(header);
  return seriesIn(headers)
    .filter((series) => !series.every(stays))
    .flatMap((series) => (series.findLast(stays) ?? headers.filter(stays).findLast(hasRecords))?.id ?? []);
}

/**
 * @param ids the backups that are kept
 * @param required the ids among them that must have all their files, or the last restorable backup could be removed
 */
async function unusedFiles(store: Store, ids: readonly string[], required: readonly string[]) {
  const stored = new Map((await store.list(DATA)).map((one) => [one.key, one]));
  const unused = new Map(stored);
  for (const id of ids) {
    const { logs } = await requireIntact(store, id);
    for (const log of logs)
      for (const chunk of log.chunks) {
        const key = chunkKey(log, chunk);
        if (stored.get(key)?.bytes !== chunk.bytes && required.includes(id))
          throw new UserError(
            `nothing was removed: backup ${id} cannot be restored, because ${key} is missing or truncated; make a new backup first, or delete ${manifestKey(id)}`,
          );
        unused.delete(key);
      }
  }
  return [...unused.values()].filter(({ key }) => isDataFile(key));
}

function requireIntact(store: Store, id: string) {
  return readManifest(store, id).catch((error: unknown) => {
    if (!(error instanceof CorruptBackupError)) throw error;
    throw new UserError(
      `nothing was removed: ${error.message}, so the data files that it refers to are unknown; delete that manifest`,
    );
  });
}
