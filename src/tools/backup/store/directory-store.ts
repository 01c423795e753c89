/** A backup store in a local directory. Each object is a file that only its owner can read. */
import { errorCode, errorMessage } from "../../../platform/base/cross-realm-type-checks.js";
import { isUnfinished, PrivateDirectory } from "../../../platform/host/disk/private-directory.js";
import { byKey, checkKey, getWhole, type Range, type Store, type StoredObject, StoreError } from "./store.js";

const ADVICE: { readonly [code: string]: string } = {
  ENOSPC: "the disk is full; remove old backups, or choose another directory",
  EDQUOT: "the disk quota is exceeded; remove old backups, or choose another directory",
  EACCES: "permission denied; backups are private to the user who made them",
  EPERM: "permission denied; backups are private to the user who made them",
  EROFS: "the file system is read-only",
  ENOTDIR: "a component of the path is a file, not a directory",
  EEXIST: "a component of the path is a file, not a directory",
  EISDIR: "the path is a directory, not a file",
};

export class DirectoryStore implements Store {
  readonly #directory: PrivateDirectory;

  /** @param location an absolute path, which the first put creates */
  constructor(readonly location: string) {
    this.#directory = new PrivateDirectory(location);
  }

  async put(key: string, content: Uint8Array | AsyncIterable<Uint8Array>): Promise<void> {
    checkKey(key);
    const file = await this.#attempt("write", key, this.#directory.create(key));
    try {
      for await (const chunk of Symbol.asyncIterator in content ? content : [content])
        await this.#attempt("write", key, file.append(chunk));
      await this.#attempt("write", key, file.commit());
    } catch (error) {
      await file.discard();
      throw error;
    }
  }

  get(key: string, range?: Range): Promise<Uint8Array | null> {
    return getWhole(this, key, range);
  }

  async *stream(key: string, { start, end }: Range = { start: 0, end: Infinity }): AsyncIterable<Uint8Array> {
    checkKey(key);
    try {
      yield* this.#directory.read(key, start, end);
    } catch (error) {
      if (errorCode(error) === "ENOENT") throw new StoreError("missing", `${this.location}/${key} does not exist`);
      throw this.#failure("read", key, error);
    }
  }

  async list(prefix: string): Promise<readonly StoredObject[]> {
    if (prefix.includes("/")) checkKey(prefix.slice(0, prefix.lastIndexOf("/")));
    const files = await this.#attempt("list", prefix, this.#directory.list(prefix));
    return files.filter(({ key }) => !isUnfinished(key)).sort(byKey);
  }

  async remove(key: string): Promise<void> {
    checkKey(key);
    await this.#attempt("remove", key, this.#directory.remove(key));
  }

  async removeUnfinished(beforeMs: number): Promise<number> {
    const files = await this.#attempt("list", "", this.#directory.list(""));
    const old = files.filter(({ key, modifiedMs }) => isUnfinished(key) && modifiedMs < beforeMs);
    for (const { key } of old) await this.remove(key);
    return old.length;
  }

  close(): void {}

  #attempt<T>(verb: string, key: string, work: Promise<T>): Promise<T> {
    return work.catch((error: unknown) => Promise.reject(this.#failure(verb, key, error)));
  }

  #failure(verb: string, key: string, error: unknown): StoreError {
    const reason = ADVICE[errorCode(error)] ?? errorMessage(error);
    return new StoreError("failed", `cannot ${verb} ${this.location}/${key}: ${reason}`);
  }
}
