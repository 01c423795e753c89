/**
 * Where backups are kept: objects with keys, in a folder or in a bucket.
 *
 *   openStore (open.ts) ──▶ folder.ts ──▶ platform/host/disk/private-folder.ts
 *                      └──▶ s3/bucket.ts ──▶ platform/host/http/client.ts
 *
 * A key is names joined by `/`, none of them empty, `.` or `..`. No key may be the folder of another: `a` and `a/b`.
 * Calls may run at once. A store retries by itself what is worth it, so a StoreError is final.
 */
import { UserError } from "../../../client/cluster/errors.js";

export interface Store {
  /** For messages: an absolute path, or `s3://bucket/prefix`. */
  readonly location: string;
  /** The options that it was opened with, quoted for a shell: for commands that messages name. */
  readonly optionWords?: readonly string[];
  /** Whether what is removed stays as an old version. Known after the first put. */
  readonly keepsVersions?: boolean;
  /**
   * Creates or replaces an object, whole or not at all, and durably. If `content` throws, nothing is stored and its
   * error is passed on. The memory of a chunk may be reused once the next is asked for.
   */
  put(key: string, content: Uint8Array | AsyncIterable<Uint8Array>): Promise<void>;
  /** @returns null if there is no such object. @throws StoreError "too-large" above GET_MAX_BYTES */
  get(key: string, range?: Range): Promise<Uint8Array | null>;
  /** In chunks of any size, which belong to the caller. @throws StoreError "missing" if there is no such object */
  stream(key: string, range?: Range): AsyncIterable<Uint8Array>;
  /** All objects whose key begins with `prefix`, at any depth, sorted by key. A folder that does not exist has none. */
  list(prefix: string): Promise<readonly StoredObject[]>;
  /** No error if there is no such object. */
  remove(key: string): Promise<void>;
  /**
   * Removes what killed writers left of their puts, if older than `beforeMs`.
   * @param isOurs decides by the key, where the store cannot tell our puts from those of other programs. @returns how many
   */
  removeUnfinished(beforeMs: number, isOurs: (key: string) => boolean): Promise<number>;
  /** Closes idle connections. */
  close(): void;
}

/** Positions in an object; `end` is exclusive. What lies beyond the object's end is left out. */
export interface Range {
  readonly start: number;
  readonly end: number;
}

export interface StoredObject {
  readonly key: string;
  readonly bytes: number;
  /** By the store's clock. */
  readonly modifiedMs: number;
  /** Its storage class, such as `GLACIER`, if that keeps it from being read until it is retrieved. */
  readonly archivedIn?: string;
}

export class StoreError extends UserError {
  constructor(
    readonly code: "missing" | "archived" | "refused" | "bad-key" | "too-large" | "failed",
    message: string,
  ) {
    super(message);
  }
}

export const isArchived = (error: unknown): error is StoreError =>
  error instanceof StoreError && error.code === "archived";

export const isRefused = (error: unknown): boolean => error instanceof StoreError && error.code === "refused";

export const GET_MAX_BYTES = 1024 ** 3;
/** S3's limit, which includes the prefix of the location. */
const KEY_MAX_BYTES = 1024;
/** The limit of most file systems. */
const NAME_MAX_BYTES = 255;

export function isKey(key: string): boolean {
  const isName = (name: string) =>
    !/^\.{0,2}$|[\p{Cc}\p{Cs}\\]/u.test(name) && Buffer.byteLength(name) <= NAME_MAX_BYTES;
  return Buffer.byteLength(key) <= KEY_MAX_BYTES && key.split("/").every(isName);
}

/** Keys are also read from backups, and must not lead out of the store. @throws StoreError */
export function checkKey(key: string): void {
  if (!isKey(key)) throw new StoreError("bad-key", `${JSON.stringify(key)} is not a valid name for a file of a backup`);
}

/** `get`, by a store's `stream`. */
export async function getWhole(store: Store, key: string, range?: Range): Promise<Uint8Array | null> {
  const chunks: Uint8Array[] = [];
  let bytes = 0;
  try {
    for await (const chunk of store.stream(key, range)) {
      chunks.push(chunk);
      bytes += chunk.length;
      if (bytes > GET_MAX_BYTES)
        throw new StoreError("too-large", `${store.location}/${key} has more than ${GET_MAX_BYTES} bytes`);
    }
  } catch (error) {
    if (error instanceof StoreError && error.code === "missing") return null;
    throw error;
  }
  return Buffer.concat(chunks, bytes);
}

export const byKey = (a: StoredObject, b: StoredObject): number => (a.key < b.key ? -1 : a.key > b.key ? 1 : 0);
