/** An ObjectStore in a directory, which the first put creates. Each object is a file. */
import * as fs from "node:fs/promises";
import { join } from "node:path";
import { errorCode, errorMessage } from "../../base/cross-realm-type-checks.js";
import { type ListedObject, type ObjectPage, type ObjectStore, ObjectStoreError } from "../../world/object-store.js";
import { wallMs } from "../cross-process-monotonic-clock.js";
import { isUnfinished, PrivateDirectory, unlessGone } from "../disk/private-directory.js";
import { clearTimeout, setTimeout } from "../real-timers.js";
import { threadPoolSize } from "../threads/thread-pool-limiter.js";
import { joinChunks, WHOLE } from "./join-chunks.js";
import { PAGE_OBJECTS } from "./keys-and-errors.js";

/** Listings remove temporary files of this age, whose writer has crashed or timed out. */
const ABANDONED_MS = 60_000;

export class DirectoryObjects implements ObjectStore {
  readonly #files: PrivateDirectory;
  /** A call keeps its slot beyond its timeout, so a hung mount blocks only this many of the threads that fsyncs use. */
  #freeSlots = Math.ceil(threadPoolSize() / 8);
  /** The start function and the timeout of each queued call. */
  readonly #waiting = new Map<() => void, NodeJS.Timeout>();

  constructor(
    private readonly root: string,
    private readonly stallMs: number,
  ) {
    this.#files = new PrivateDirectory(root);
  }

  put(key: string, bytes: Uint8Array): Promise<void> {
    return this.#run("write", key, async () => {
      const file = await this.#files.create(key);
      try {
        await file.append(bytes);
        await file.commit();
      } catch (error) {
        await file.discard();
        throw error;
      }
    });
  }

  get(key: string, range = WHOLE): Promise<Uint8Array> {
    return this.#run("read", key, async () => {
      const bytes = await unlessGone(joinChunks(this.#files.read(key, range.start, range.end), range, key));
      if (bytes !== null) return bytes;
      await fs.stat(this.root); // without the directory, the object may still exist on an unmounted volume
      throw new ObjectStoreError("missing", `${join(this.root, key)} does not exist`);
    });
  }

  list(prefix: string, after = ""): Promise<ObjectPage> {
    return this.#run("list", prefix, async (onProgress) => {
      const objects: ListedObject[] = [];
      for await (const key of this.#keys(prefix.slice(0, prefix.lastIndexOf("/") + 1), prefix, after)) {
        if (objects.length === PAGE_OBJECTS) return { objects, isTruncated: true };
        const file = await unlessGone(fs.stat(join(this.root, key)));
        onProgress();
        if (file === null) continue;
        if (!isUnfinished(key)) objects.push({ key, bytes: file.size });
        // A reader may lack write permission.
        else if (file.mtimeMs < wallMs() - ABANDONED_MS) await this.#files.remove(key).catch(() => undefined);
      }
      return { objects, isTruncated: false };
    });
  }

  remove(key: string): Promise<void> {
    return this.#run("remove", key, () => this.#files.remove(key));
  }

  close(): void {
    for (const timer of this.#waiting.values()) clearTimeout(timer);
    this.#waiting.clear();
  }

  /** Yields keys in order, and reads only directories that may contain a match. */
  async *#keys(directory: string, prefix: string, after: string): AsyncIterable<string> {
    const entries = (await unlessGone(fs.readdir(join(this.root, directory), { withFileTypes: true }))) ?? [];
    const keys = entries
      .map((entry) => directory + entry.name + (entry.isDirectory() ? "/" : ""))
      .filter((key) => key.startsWith(prefix) && key !== "lost+found/" && (key > after || after.startsWith(key)));
    for (const key of keys.sort()) {
      if (key.endsWith("/")) yield* this.#keys(key, prefix, after);
      else if (key > after) yield key;
    }
  }

  async #run<T>(verb: string, key: string, act: (onProgress: () => void) => Promise<T>): Promise<T> {
    try {
      return await this.#inSlot(act);
    } catch (error) {
      if (error instanceof ObjectStoreError) throw error;
      const code = ["EACCES", "EPERM", "EROFS"].includes(errorCode(error)) ? "denied" : "unavailable";
      throw new ObjectStoreError(code, `cannot ${verb} ${join(this.root, key)}: ${errorMessage(error)}`);
    }
  }

  #inSlot<T>(act: (onProgress: () => void) => Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      const timer = setTimeout(() => {
        this.#waiting.delete(start);
        reject(new Error(`no progress for ${this.stallMs / 1_000} s`));
      }, this.stallMs);
      const release = () => {
        clearTimeout(timer);
        this.#freeSlots++;
        for (const queued of this.#waiting.values()) queued.refresh();
        this.#waiting.keys().next().value?.();
      };
      const start = () => {
        this.#waiting.delete(start);
        this.#freeSlots--;
        act(() => timer.refresh())
          .finally(release)
          .then(resolve, reject);
      };
      if (this.#freeSlots > 0) start();
      else this.#waiting.set(start, timer);
    });
  }
}
