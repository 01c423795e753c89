/** `kontiki backup verify`: reads every file that a restore would read, without needing a cluster. */
import { counted } from "../../platform/base/plurals.js";
import { sizeText } from "../../platform/format/sizes.js";
import type { TopicPartition } from "../../client/cluster/topic-partition.js";
import { forEachConcurrently, type Throttle } from "./throttle.js";
import { commandFor, readManifest, requireCatalog } from "./catalog.js";
import { loadChunk } from "./data-file.js";
import { type Chunk, chunkKey, CorruptBackupError, type StoredLog, sum } from "./manifest.js";
import { byCluster } from "./retention-policy.js";
import { isArchived, type Store } from "./store/store.js";

const SHOWN_MAX = 20;

/** Reads each data file once. @returns an error message for each unreadable file, by key */
export async function findCorruption(store: Store, logs: readonly StoredLog[], pace: Throttle) {
  const files = new Map<string, { readonly of: TopicPartition; readonly chunk: Chunk }>();
  for (const log of logs) for (const chunk of log.chunks) files.set(chunkKey(log, chunk), { of: log, chunk });
  const bytes = sum([...files.values()], ({ chunk }) => chunk.bytes);
  const faults = new Map<string, string>();
  const before = pace.bytes;
  const reading = forEachConcurrently([...files], async ([key, { of, chunk }]) => {
    await loadChunk(store, of, chunk).catch((error: unknown) => {
      if (!(error instanceof CorruptBackupError) && !isArchived(error)) throw error;
      faults.set(key, error.message);
    });
    await pace.add(chunk.bytes);
  });
  await pace.during(reading, "verifying", () => (pace.bytes - before) / bytes);
  return { faults, files: files.size, bytes };
}

/** Defaults to each cluster's newest backup, because a new cluster's backup proves nothing about a lost cluster's. */
export async function backupsToVerify(store: Store, wanted: { readonly backup?: string; readonly all?: boolean }) {
  const { headers, damaged: corrupt, archived } = await requireCatalog(store);
  if (wanted.backup !== undefined) return [wanted.backup];
  const ids = [...headers.map(({ id }) => id), ...corrupt, ...archived].sort();
  const newest = new Set([ids.at(-1), ...[...byCluster(headers).values()].map((some) => some.at(-1)?.id)]);
  return wanted.all === true ? ids : ids.filter((id) => newest.has(id));
}

export async function verify(store: Store, ids: readonly string[], pace: Throttle) {
  const known = new Map<string, string | null>();
  const problems = new Set<string>();
  const corrupt: string[] = [];
  let bytes = 0;
  for (const id of ids) {
    try {
      const { logs } = await readManifest(store, id);
      const unread = logs.map((log) => ({
        ...log,
        chunks: log.chunks.filter((one) => !known.has(chunkKey(log, one))),
      }));
      const found = await findCorruption(store, unread, pace);
      bytes += found.bytes;
      const keys = logs.flatMap((log) => log.chunks.map((chunk) => chunkKey(log, chunk)));
      for (const key of keys) if (!known.has(key)) known.set(key, found.faults.get(key) ?? null);
      for (const fault of found.faults.values()) problems.add(fault);
      if (keys.some((key) => known.get(key) !== null)) corrupt.push(id);
    } catch (error) {
      if (!(error instanceof CorruptBackupError) && !isArchived(error)) throw error;
      problems.add(error.message);
      corrupt.push(id);
    }
  }
  const read = `${counted(known.size, "data file")}, ${sizeText(bytes)}`;
  const named = (some: readonly string[]) => `${some.length === 1 ? "backup" : "backups"} ${some.join(", ")}`;
  const lines = [
    ...[...problems].sort().slice(0, SHOWN_MAX),
    ...(problems.size > SHOWN_MAX ? [`and ${problems.size - SHOWN_MAX} more`] : []),
    `cannot be restored: ${named(corrupt)}; run ${commandFor(store, "create", "--full")} to make a backup that does not depend on existing files`,
  ];
  const which = ids.length === 1 ? `${named(ids)} is` : `all ${ids.length} backups are`;
  return {
    text: corrupt.length === 0 ? `${which} intact: ${read}, every checksum matches` : lines.join("\n"),
    data: {
      intact: corrupt.length === 0,
      backups: ids,
      damaged: corrupt,
      problems: [...problems],
      files: known.size,
      bytes,
    },
    exitCode: corrupt.length === 0 ? 0 : 1,
  };
}
