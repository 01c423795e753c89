/**
 * The interface of a backup store: objects with keys, in a directory or an S3 bucket.
 *
 *   openStore (open.ts) ──▶ directory-store.ts ──▶ platform/host/disk/private-directory.ts
 *                      └──▶ s3/bucket-store.ts ──▶ platform/host/object-store/s3/client.ts
 *
 * A key consists of names joined by `/`, none of which is empty, `.` or `..`. No key may be the parent directory of
 * another, like `a` and `a/b`. Calls may run concurrently. A store retries transient failures itself, so a StoreError
 * is final.
 */
import {
  byKey,
  GET_MAX_BYTES,
  isKey,
  type Range,
  StoreError,
} from "../../../platform/host/object-store/keys-and-errors.js";

export { byKey, GET_MAX_BYTES, isKey, type Range, StoreError };

export interface Store {
  /** For messages: an absolute path, or `s3://bucket/prefix`. */
  readonly location: string;
  /** The store's command-line options, shell-quoted, for the commands that messages suggest. */
  readonly optionWords?: readonly string[];
  /** Whether deleted objects remain as noncurrent versions. Known after the first `put`. */
  readonly keepsVersions?: boolean;
  /** The store's time minus this machine's, if the store has rejected this machine's. Known after the first `put`. */
  readonly clockOffsetMs?: number;
  /**
   * Creates or replaces an object, atomically and durably. If `content` throws, nothing is stored and the error is
   * rethrown. A chunk's memory may be reused once the next chunk is requested.
   */
  put(key: string, content: Uint8Array | AsyncIterable<Uint8Array>): Promise<void>;
  /** @returns null if there is no such object. @throws StoreError "too-large" above GET_MAX_BYTES */
  get(key: string, range?: Range): Promise<Uint8Array | null>;
  /** Reads an object in chunks of any size, which the caller owns. @throws StoreError "missing" if it does not exist */
  stream(key: string, range?: Range): AsyncIterable<Uint8Array>;
  /** Lists all objects whose key starts with `prefix`, at any depth, sorted by key. A missing directory is empty. */
  list(prefix: string): Promise<readonly StoredObject[]>;
  /** No error if there is no such object. */
  remove(key: string): Promise<void>;
  /**
   * Removes the partial uploads of killed writers, if they are older than `beforeMs`.
   * @param isOurs filters by key, if the store cannot distinguish Kontiki's uploads from those of other programs
   * @returns the number of removed uploads
   */
  removeUnfinished(beforeMs: number, isOurs: (key: string) => boolean): Promise<number>;
  /** Closes all connections, including those in use. */
  close(): void;
}

export interface StoredObject {
  readonly key: string;
  readonly bytes: number;
  /** The modification time according to the store's clock. */
  readonly modifiedMs: number;
  /** The storage class, such as `GLACIER`, if the object is unreadable until it is retrieved. */
  readonly archivedIn?: string;
}

export const isArchived = (error: unknown): error is StoreError =>
  error instanceof StoreError && error.code === "archived";

export const isRejected = (error: unknown): boolean => error instanceof StoreError && error.code === "refused";

/** Prevents path traversal, because keys are also read from manifests. @throws StoreError */
export function checkKey(key: string): void {
  if (!isKey(key)) throw new StoreError("bad-key", `${JSON.stringify(key)} is not a valid name for a file of a backup`);
}

/** Implements `get` on top of a store's `stream`. */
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
