/**
 * The disk of one node: a file system in an image file, so that it can independently lose power (which discards
 * unsynced data), be wiped, and fill up. If images cannot be mounted, it is a plain directory.
 */
import { mkdirSync, rmSync, truncateSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { command, within } from "./commands.js";

/** File sizes that fill a disk, and the most files of each size in one pass. */
const FILLERS = Object.entries({ "64MiB": 4_096, "4MiB": 16, "256KiB": 16, "16KiB": 16, "4KiB": 16 });

export type FileSystem = "ext4" | "xfs";

const IMAGE_BYTES = 3 * 2 ** 30; // The image is a sparse file.

export class Disk {
  /** The mount point, which is the node's data directory. */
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

  /** A process that was just killed may keep the file system busy for a moment. */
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

  /**
   * Stops all further writes. The next mount finds the synced data, plus whatever the kernel happened to write back.
   */
  async losePower(): Promise<void> {
    await command("xfs_io", ["-x", "-c", "shutdown", this.path]);
  }

  /** Replaces the disk with an empty one. The node must be stopped. */
  async wipe(): Promise<void> {
    if (this.fileSystem !== null) await this.unmount();
    else rmSync(this.path, { recursive: true });
    await this.make();
  }

  /** @returns a function that frees the space again */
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
