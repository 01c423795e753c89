/** Lists the backups in a store. A backup exists once its manifest has been written. */
import { rememberUntrusted } from "../../platform/host/output-injection-guard.js";
import { UserError } from "../../client/cluster/errors.js";
import { quoted } from "../../platform/format/shell-quoting.js";
import { forEachConcurrently } from "./throttle.js";
import {
  chunkKey,
  CorruptBackupError,
  DATA,
  decodeHeader,
  decodeManifest,
  type Header,
  idOf,
  type Manifest,
  manifestKey,
  MANIFESTS,
  type Measured,
  NEWLINE,
  recordBytesOf,
  type StoredCluster,
  type StoredLog,
} from "./manifest.js";
import type { Store, StoredObject } from "./store/store.js";

export interface Catalog {
  /** The oldest first. */
  readonly headers: readonly Header[];
  /** The ids of backups whose header cannot be parsed. */
  readonly damaged: readonly string[];
  /** The ids of backups whose manifest must first be retrieved from archive storage. */
  readonly archived: readonly string[];
}

export const isReadable = ({ archivedIn }: StoredObject): boolean => archivedIn === undefined;

export async function readCatalog(store: Store): Promise<Catalog> {
  const listed = await store.list(MANIFESTS);
  const ids = listed.filter(isReadable).flatMap(({ key }) => idOf(key) ?? []);
  const archived = listed.filter((one) => !isReadable(one)).flatMap(({ key }) => idOf(key) ?? []);
  const found = new Map<string, Header>();
  await forEachConcurrently(ids, async (id) => {
    const parts: Uint8Array[] = [];
    for await (const part of store.stream(manifestKey(id))) {
      parts.push(part);
      if (part.includes(NEWLINE)) break;
    }
    try {
      found.set(id, decodeHeader(id, Buffer.concat(parts)));
    } catch (error) {
      if (!(error instanceof CorruptBackupError)) throw error;
    }
  });
  rememberUntrusted([...found.values()]);
  return { headers: ids.flatMap((id) => found.get(id) ?? []), damaged: ids.filter((id) => !found.has(id)), archived };
}

/** Formats a `kontiki backup` command in double quotes, for use in a message. */
export function commandFor(store: Store, verb: string, ...options: readonly string[]): string {
  const locationArguments = [
    verb === "create" ? "--to" : "--from",
    quoted(store.location),
    ...(store.optionWords ?? []),
  ];
  return `"${["kontiki backup", verb, ...locationArguments, ...options].join(" ")}"`;
}

/** Like `readCatalog`, but throws if the store contains no backup. */
export async function requireCatalog(store: Store): Promise<Catalog> {
  const catalog = await readCatalog(store);
  if (catalog.headers.length + catalog.damaged.length + catalog.archived.length === 0)
    throw new UserError(
      `${store.location} contains no backup: specify the location that was passed to "kontiki backup --to"`,
    );
  return catalog;
}

/** @throws CorruptBackupError */
export async function readManifest(store: Store, id: string): Promise<Manifest> {
  const bytes = idOf(manifestKey(id)) === null ? null : await store.get(manifestKey(id));
  if (bytes === null)
    throw new UserError(
      `${store.location} contains no backup ${id}; list the backups with ${commandFor(store, "list")}`,
    );
  const manifest = decodeManifest(id, bytes);
  rememberUntrusted({ ...manifest, logs: [] }); // names are untrusted; `logs` is large and adds no names
  return manifest;
}

/** Reads only a manifest's first two lines, so the checksum is not verified. @returns null if they are corrupt */
export async function readClusterLine(store: Store, id: string): Promise<StoredCluster | null> {
  const parts: Uint8Array[] = [];
  let lines = 0;
  for await (const part of store.stream(manifestKey(id))) {
    parts.push(part);
    for (let at = part.indexOf(NEWLINE); at >= 0 && lines < 2; at = part.indexOf(NEWLINE, at + 1)) lines++;
    if (lines === 2) break;
  }
  try {
    const [, line = ""] = Buffer.concat(parts).toString().split("\n", 2);
    return (JSON.parse(line) as { cluster?: StoredCluster }).cluster ?? null;
  } catch {
    return null;
  }
}

/**
 * Adds `recordBytes` to headers from older versions, by reading their manifests. If a manifest is corrupt, the backup's
 * total size is used.
 */
export async function withRecordBytes(store: Store, headers: readonly Header[]): Promise<readonly Measured[]> {
  const measure = async ({ id, bytes, recordBytes }: Header) => {
    try {
      return recordBytes ?? recordBytesOf((await readManifest(store, id)).logs);
    } catch (error) {
      if (!(error instanceof CorruptBackupError)) throw error;
      return bytes;
    }
  };
  const measured: Measured[] = [];
  // Sequentially, because manifests can be large.
  for (const one of headers) measured.push({ ...one, recordBytes: await measure(one) });
  return measured;
}

/** Checks data files without downloading them. @returns a message for each missing, truncated or archived file */
export async function unreadableFiles(store: Store, logs: readonly StoredLog[]): Promise<string[]> {
  const files = new Map((await store.list(DATA)).map((one) => [one.key, one]));
  return logs.flatMap((log) =>
    log.chunks.flatMap((chunk) => {
      const key = chunkKey(log, chunk);
      const file = files.get(key);
      if (file?.bytes !== chunk.bytes) return `${key} is missing or truncated`;
      return isReadable(file) ? [] : `${key} is archived in ${file.archivedIn}, and must be retrieved first`;
    }),
  );
}
