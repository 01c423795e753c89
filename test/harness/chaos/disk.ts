/**
 * The disk of one node: a file system in an image, so that it can lose power by itself (what was not synced is gone), be wiped, and fill up. Where images
 * cannot be mounted it is a folder.
 */
import { mkdirSync, rmSync, truncateSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { command, within } from "./commands.js";

/** File sizes that fill a disk, and the most files of each size in one pass. */
const FILLERS = Object.entries({ "64MiB": 4_096, "4MiB": 16, "256KiB": 16, "16KiB": 16, "4KiB": 16 });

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
    const files: string[] = [];
    const allocate = (size: string) => {
      const file = join(this.path, `filler-${files.length}`);
      files.push(file);
      return command("fallocate", ["-l", size, file]).then(
        () => true,
        () => false,
      );
    };
    // A running node keeps freeing space, so small files alone might never catch up.
    for (let pass = 0; pass < 2; pass++)
      for (const [size, most] of FILLERS) for (let i = 0; i < most; i++) if (!(await allocate(size))) break;
    return () => files.forEach((file) => rmSync(file, { force: true }));
  }
}
