/** Files and mounts, as the image's start scripts need them. */
import * as fs from "node:fs";
import { dirname } from "node:path";
import { readTextFile } from "./process.js";

/** Also true in a folder that this user may not enter, so that reading fails: a node must not start without the settings in it. */
export function exists(path: string): boolean {
  try {
    fs.statSync(path);
    return true;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === "EACCES";
  }
}

/** None but on Linux. */
export function mountPoints(): readonly string[] {
  return (readTextFile("/proc/self/mountinfo") ?? "").split("\n").flatMap((line) => line.split(" ")[4] ?? []);
}

/** Only its owner can read the file. */
export function appendPrivateFile(path: string, text: string): void {
  fs.appendFileSync(path, text, { mode: 0o600 });
}

/** Reads and removes it. Empty if there is none, or if it is another user's. */
export function takePrivateFile(path: string): string {
  const found = fs.lstatSync(path, { throwIfNoEntry: false });
  if (found?.isFile() !== true || found.uid !== process.getuid?.()) return "";
  const text = fs.readFileSync(path, "utf8");
  fs.rmSync(path);
  return text;
}

/** Its owner as `uid:gid`, if the folder exists and this user may not write to it; else null. */
export function ownerIfReadOnly(folder: string): string | null {
  try {
    fs.accessSync(folder, fs.constants.W_OK);
    return null;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "EACCES") return null;
    const { uid, gid } = fs.statSync(folder);
    return `${uid}:${gid}`;
  }
}

/** The directory whose permissions keep this user from writing to `path` or creating it. Ids are `uid:gid`. */
export function writeObstacle(
  path: string,
): { readonly path: string; readonly owner: string; readonly user: string } | null {
  if (!fs.existsSync(path)) return dirname(path) === path ? null : writeObstacle(dirname(path));
  const owner = ownerIfReadOnly(path);
  return owner === null ? null : { path, owner, user: `${process.getuid?.()}:${process.getgid?.()}` };
}

/** Only Kontiki's image has this file. */
export const isInImage = (): boolean => exists("/etc/kontiki-entrypoint");
