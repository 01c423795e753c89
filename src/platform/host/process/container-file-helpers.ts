/** File and mount helpers for the container image's start scripts. */
import * as fs from "node:fs";
import { dirname } from "node:path";
import { readTextFile } from "./args-env-stdio.js";

/**
 * Also true if the directory is inaccessible, so that the read fails instead of the node starting without its settings.
 */
export function exists(path: string): boolean {
  try {
    fs.statSync(path);
    return true;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === "EACCES";
  }
}

/** Empty except on Linux. */
export function mountPoints(): readonly string[] {
  return (readTextFile("/proc/self/mountinfo") ?? "").split("\n").flatMap((line) => line.split(" ")[4] ?? []);
}

/** Only its owner can read the file. */
export function appendPrivateFile(path: string, text: string): void {
  fs.appendFileSync(path, text, { mode: 0o600 });
}

/** Reads and removes the file. Returns an empty string if it is missing or belongs to another user. */
export function takePrivateFile(path: string): string {
  const found = fs.lstatSync(path, { throwIfNoEntry: false });
  if (found?.isFile() !== true || found.uid !== process.getuid?.()) return "";
  const text = fs.readFileSync(path, "utf8");
  fs.rmSync(path);
  return text;
}

/** The directory's owner as `uid:gid` if it exists and is not writable by this user. Otherwise null. */
export function ownerIfReadOnly(directory: string): string | null {
  try {
    fs.accessSync(directory, fs.constants.W_OK);
    return null;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "EACCES") return null;
    const { uid, gid } = fs.statSync(directory);
    return `${uid}:${gid}`;
  }
}

export type WriteObstacle =
  | { readonly code: "ENOTDIR" | "EROFS"; readonly path: string }
  /** Ids are `uid:gid`. */
  | { readonly code: "EACCES"; readonly path: string; readonly owner: string; readonly user: string };

/**
 * What prevents this user from creating the directory `path` or writing to it. A recursive mkdir reports EROFS as
 * ENOENT.
 */
export function writeObstacle(path: string): WriteObstacle | null {
  if (!fs.existsSync(path)) return dirname(path) === path ? null : writeObstacle(dirname(path));
  try {
    if (!fs.statSync(path).isDirectory()) return { code: "ENOTDIR", path };
    fs.accessSync(path, fs.constants.W_OK);
    return null;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "EROFS") return { code: "EROFS", path };
  }
  const owner = ownerIfReadOnly(path);
  return owner === null ? null : { code: "EACCES", path, owner, user: `${process.getuid?.()}:${process.getgid?.()}` };
}

/** Only Kontiki's image has this file. */
export const isInImage = (): boolean => exists("/etc/kontiki-entrypoint");
