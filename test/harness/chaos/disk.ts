/**
 * The disk of one node: a file system in an image, so that it can lose power by itself (what was not synced is gone), be wiped, and fill up. Where images
 * cannot be mounted it is a folder.
 */
import { existsSync, mkdirSync, rmSync, truncateSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { command, within } from "./commands.js";

export type FileSystem = "ext4" | "xfs";

const IMAGE_BYTES = 3 * 2 ** 30; // sparse

export class Disk {
  /** Where it is mounted: the node's data directory. */
  readonly path: string;
  readonly #image: string;

  constructor(
    folder: string,
    id: number | string,
    readonly fileSystem: FileSystem | null,
    readonly bytes = IMAGE_BYTES,
  ) {
    this.path = join(folder, `node-${id}`);
    this.#image = join(folder, `node-${id}.img`);
  }

  async make(): Promise<void> {
    mkdirSync(this.path, { recursive: true });
    if (this.fileSystem === null) return;
    rmSync(this.#image, { force: true });
    writeFileSync(this.#image, "");
    truncateSync(this.#image, this.bytes);
    await (this.fileSystem === "xfs"
      ? command("mkfs.xfs", ["-q", this.#image])
      : command("mkfs.ext4", ["-q", "-F", "-m", "0", "-b", "4096", this.#image]));
    await this.mount();
  }

  async mount(): Promise<void> {
    await command("mount", ["-o", "loop,noatime", this.#image, this.path]);
  }

  /** A process that was just killed may hold it for a moment. */
  async unmount(): Promise<void> {
    let complaint: unknown = null;
    const done = await within(10_000, async () => {
      try {
        return await command("umount", [this.path]);
      } catch (error) {
        complaint = error;
        return null;
      }
    });
    if (done === null) throw complaint;
  }

  /** From now on nothing reaches it: the next mount finds what was synced, and what the kernel had written by chance. */
  async losePower(): Promise<void> {
    await command("xfs_io", ["-x", "-c", "shutdown", this.path]);
  }

  /** An empty disk in its place. Its node must not run. */
  async wipe(): Promise<void> {
    if (this.fileSystem !== null) await this.unmount();
    else rmSync(this.path, { recursive: true });
    await this.make();
  }

  /** @returns how to make room again */
  async fill(): Promise<() => void> {
    const filler = join(this.path, "filler");
    for (const size of ["64MiB", "1MiB", "4KiB"]) {
      for (let i = 0; ; i++) {
        const full = await command("fallocate", ["-l", size, `${filler}-${size}-${i}`]).then(
          () => false,
          () => true,
        );
        if (full) break;
      }
    }
    return () => {
      for (const size of ["64MiB", "1MiB", "4KiB"])
        for (let i = 0; existsSync(`${filler}-${size}-${i}`); i++) rmSync(`${filler}-${size}-${i}`);
    };
  }
}
