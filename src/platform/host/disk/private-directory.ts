/**
 * Files under a user-specified directory. Only their owner can read them, and each is created atomically and durably.
 */
import { randomBytes } from "node:crypto";
import * as fs from "node:fs/promises";
import * as path from "node:path";
import { errorCode } from "../../base/cross-realm-type-checks.js";
import { makeDirectories, syncHandle } from "./os-filesystem-quirks.js";

const READ_BYTES = 1024 * 1024;
/** A concurrent `remove` may delete an empty directory right after it was created. */
const CREATE_ATTEMPTS = 10;

export interface NewFile {
  append(bytes: Uint8Array): Promise<void>;
  /** Moves the file to its final name, replacing any existing file. */
  commit(): Promise<void>;
  /** Never fails. */
  discard(): Promise<void>;
}

export interface ListedFile {
  readonly key: string;
  readonly bytes: number;
  readonly modifiedMs: number;
}

/** Is it the temporary name of a file that was not committed? */
export const isUnfinished = (key: string): boolean => /(^|\/)\.[\da-f]{16}\.partial$/.test(key);

/** Keys are relative paths with `/`. Node's errors are passed through. */
export class PrivateDirectory {
  /** The highest directory that may need an fsync: the root, or the parent of the first directory created for it. */
  #top: Promise<string> | null = null;

  constructor(private readonly root: string) {}

  async create(key: string): Promise<NewFile> {
    const target = path.join(this.root, key);
    const directory = path.dirname(target);
    const temporary = path.join(directory, `.${randomBytes(8).toString("hex")}.partial`);
    const top = await (this.#top ??= this.#createRoot());
    const file = await openNew(temporary);
    return {
      append: (bytes) => file.writeFile(bytes),
      async commit() {
        await syncHandle(file);
        await file.close();
        await fs.rename(temporary, target);
        // Fsync every level, because another writer may have created a directory and not yet synced it.
        for (let at = directory; ; at = path.dirname(at)) {
          await syncDirectory(at);
          if (at === top || at === path.dirname(at)) return;
        }
      },
      async discard() {
        await file.close().catch(() => undefined);
        await fs.unlink(temporary).catch(() => undefined);
      },
    };
  }

  async *read(key: string, start: number, end: number): AsyncIterable<Uint8Array> {
    const file = await fs.open(path.join(this.root, key), "r");
    try {
      const until = Math.min(end, (await file.stat()).size);
      for (let position = start; position < until;) {
        const buffer = Buffer.allocUnsafeSlow(Math.min(READ_BYTES, until - position));
        const { bytesRead } = await file.read(buffer, 0, buffer.length, position);
        if (bytesRead === 0) return;
        position += bytesRead;
        yield buffer.subarray(0, bytesRead);
      }
    } finally {
      await file.close();
    }
  }

  /** Lists files in no particular order, including unfinished files. */
  async list(prefix: string): Promise<ListedFile[]> {
    const files: ListedFile[] = [];
    const visit = async (directory: string): Promise<void> => {
      for (const name of (await unlessGone(fs.readdir(path.join(this.root, directory)))) ?? []) {
        const key = directory + name;
        // Only root may read `lost+found`, which exists at the top of a volume.
        if (!key.startsWith(prefix) || key === "lost+found") continue;
        const found = await unlessGone(fs.stat(path.join(this.root, key)));
        if (found?.isDirectory() === true) await visit(`${key}/`);
        else if (found?.isFile() === true)
          files.push({ key, bytes: found.size, modifiedMs: Math.floor(found.mtimeMs) });
      }
    };
    await visit(prefix.slice(0, prefix.lastIndexOf("/") + 1));
    return files;
  }

  /** Removes a file durably, so that a crash cannot reorder removals. Also removes directories that become empty. */
  async remove(key: string): Promise<void> {
    const target = path.join(this.root, key);
    if ((await unlessGone(fs.unlink(target))) === null) return;
    await unlessGone(syncDirectory(path.dirname(target)));
    try {
      for (let at = path.dirname(target); at.length > this.root.length; at = path.dirname(at)) await fs.rmdir(at);
    } catch {
      // The directory is not empty.
    }
  }

  async #createRoot(): Promise<string> {
    try {
      const first = await makeDirectories(this.root, 0o700);
      return first === undefined ? this.root : path.dirname(first);
    } catch (error) {
      this.#top = null;
      throw error;
    }
  }
}

async function openNew(file: string): Promise<fs.FileHandle> {
  for (let attempt = 1; ; attempt++) {
    try {
      await makeDirectories(path.dirname(file), 0o700);
      return await fs.open(file, "wx", 0o600);
    } catch (error) {
      // A recursive mkdir reports ENOTDIR if a directory is removed concurrently.
      const mayBeRemoved = ["ENOENT", "ENOTDIR"].includes(errorCode(error));
      if (!mayBeRemoved || attempt === CREATE_ATTEMPTS) throw error;
    }
  }
}

async function syncDirectory(directory: string): Promise<void> {
  if (process.platform === "win32") return; // Windows cannot open a directory
  const handle = await fs.open(directory, "r");
  try {
    await syncHandle(handle);
  } catch (error) {
    // Some network file systems cannot fsync a directory.
    if (!["EINVAL", "ENOTSUP"].includes(errorCode(error))) throw error;
  } finally {
    await handle.close();
  }
}

export function unlessGone<T>(work: Promise<T>): Promise<T | null> {
  return work.catch((error: unknown) => (errorCode(error) === "ENOENT" ? null : Promise.reject(error)));
}
