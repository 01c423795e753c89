/**
 * Detects the capabilities of this machine. A fault kind that needs a missing capability is skipped, and the run
 * reports that.
 */
import { existsSync, mkdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { command } from "./commands.js";
import { folderInside } from "./sandbox.js";

export type Need = "namespaces" | "nftables" | "disk images" | "strace" | "libfaketime";

export const FAKETIME =
  ["x86_64", "aarch64"].map((arch) => `/usr/lib/${arch}-linux-gnu/faketime/libfaketimeMT.so.1`).find(existsSync) ??
  null;

/** @returns the reason for each unmet requirement */
export async function lacks(folder: string): Promise<ReadonlyMap<Need, string>> {
  const found = new Map<Need, string>();
  const check = async (need: Need, try_: () => Promise<unknown>) => {
    try {
      await try_();
    } catch (error) {
      found.set(need, error instanceof Error ? error.message : String(error));
    }
  };
  const inside = () =>
    folderInside() !== null ? Promise.resolve() : Promise.reject(new Error("takes root, and unshare of util-linux"));
  await check("namespaces", inside);
  await check("nftables", async () => {
    await inside();
    await command("nft", ["list", "ruleset"]);
  });
  await check("disk images", async () => {
    await inside();
    await tryImage(join(folder, "try"));
  });
  await check("strace", async () => command("strace", ["-o", "/dev/null", "true"]));
  await check("libfaketime", () =>
    FAKETIME === null
      ? Promise.reject(new Error("libfaketime is not installed (Debian: faketime)"))
      : Promise.resolve(),
  );
  return found;
}

async function tryImage(folder: string): Promise<void> {
  mkdirSync(folder, { recursive: true });
  const image = join(folder, "image");
  const mount = join(folder, "mount");
  mkdirSync(mount);
  writeFileSync(image, Buffer.alloc(4 << 20));
  try {
    await command("mkfs.ext4", ["-q", "-F", image]);
    await command("mount", ["-o", "loop", image, mount]);
    await command("xfs_io", ["-x", "-c", "shutdown", mount]).finally(() => command("umount", [mount]));
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}
