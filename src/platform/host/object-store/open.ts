/**
 * Opens the ObjectStore of tiered storage.
 *
 *   open.ts ──▶ (thread-object-store.ts ──▶ thread-main.ts) ──▶ bucket-objects.ts ──▶ s3/client.ts
 *                                                    └──▶ directory-objects.ts
 */
import { errorMessage } from "../../base/cross-realm-type-checks.js";
import { UsageError } from "../../base/user-error.js";
import { type ObjectStore, ObjectStoreError } from "../../world/object-store.js";
import { environment } from "../process/args-env-stdio.js";
import type { HostLifetime } from "../process/host-lifetime.js";
import { isKey } from "./keys-and-errors.js";
import { directoryOf, isBucketUrl, locationProblem } from "./location.js";
import type { StoreOptions } from "./s3/options.js";
import type { Environment } from "./s3/profile.js";
import { ThreadObjectStore } from "./thread-object-store.js";

const STALL_MS = 10_000;

export interface ObjectStoreOptions {
  /** The --s3-* options, if the command has them. Otherwise, errors refer to the AWS_* variables. */
  readonly flags?: StoreOptions;
  readonly environment?: Environment;
  /** The longest wait for any progress. */
  readonly stallMs?: number;
}

/**
 * Opens a store in the calling thread. A missing endpoint or missing credentials fail its calls.
 * @throws UsageError if the URL is malformed
 */
export function openObjectStore(url: string, options: ObjectStoreOptions = {}): ObjectStore {
  const problem = locationProblem(url);
  if (problem !== null) throw new UsageError(problem);
  const { flags = null, environment: variables = environment(), stallMs = STALL_MS } = options;
  return guarded(async () =>
    isBucketUrl(url)
      ? new (await import("./bucket-objects.js")).BucketObjects(url, flags, variables, stallMs)
      : new (await import("./directory-objects.js")).DirectoryObjects(directoryOf(url), stallMs),
  );
}

/** @param hasThread false if nodes share a process, where jobs also run in the caller's thread */
export function openWorldObjectStore(life: HostLifetime, url: string, hasThread: boolean): ObjectStore {
  life.check();
  const store = hasThread ? guarded(() => Promise.resolve(new ThreadObjectStore(url))) : openObjectStore(url);
  const forget = life.keep(() => store.close());
  return {
    put: (key, bytes) => life.living(() => store.put(key, bytes)),
    get: (key, range) => life.living(() => store.get(key, range)),
    list: (prefix, after) => life.living(() => store.list(prefix, after)),
    remove: (key) => life.living(() => store.remove(key)),
    close() {
      forget();
      store.close();
    },
  };
}

/** Opens a store on first use, validates keys, converts unexpected errors, and fails calls once it is closed. */
function guarded(open: () => Promise<ObjectStore>): ObjectStore {
  let store: ObjectStore | null = null;
  let isClosed = false;
  const pending = new Set<(error: Error) => void>();
  const closed = () => new ObjectStoreError("unavailable", "the object store is closed");
  const run = async <T>(key: string, act: (store: ObjectStore) => Promise<T>): Promise<T> => {
    // Keys are also read from manifests, and must not lead out of the location.
    if (!isKey(key)) throw new ObjectStoreError("corrupt", `${JSON.stringify(key)} is not a valid object key`);
    try {
      const opened = store ?? (await open()); // a duplicate has no resources before its first call
      if (isClosed) throw closed();
      return await act((store ??= opened));
    } catch (error) {
      throw error instanceof ObjectStoreError ? error : new ObjectStoreError("unavailable", errorMessage(error));
    }
  };
  const call: typeof run = (key, act) =>
    new Promise((resolve, reject) => {
      pending.add(reject);
      run(key, act)
        .finally(() => pending.delete(reject))
        .then(resolve, reject);
    });
  return {
    put: (key, bytes) => call(key, (opened) => opened.put(key, bytes)),
    get: (key, range) => call(key, (opened) => opened.get(key, range)),
    list: (prefix, after) => call(prefix.replace(/[^/]*$/, "*"), (opened) => opened.list(prefix, after)),
    remove: (key) => call(key, (opened) => opened.remove(key)),
    close() {
      isClosed = true;
      for (const reject of pending) reject(closed());
      store?.close();
    },
  };
}
