/**
 * Records in which directories this user's nodes have stored a cluster, with one file per directory. The records are in
 * the user's state directory, so they remain visible when a data disk is not mounted.
 */
import { createHash } from "node:crypto";
import * as fs from "node:fs";
import * as os from "node:os";
import * as path from "node:path";

/** Tests use a new directory for each run. The records of the least recently started nodes are deleted. */
export const RECORDS_MAX = 1_000;

/** The path of a directory's record, which may not exist. Null if the user has no state directory. */
export function recordOf(directory: string): string | null {
  const { XDG_STATE_HOME, LOCALAPPDATA } = process.env;
  const usual = process.platform === "win32" ? LOCALAPPDATA : inHome();
  const base = [XDG_STATE_HOME, usual].find((one) => one !== undefined && path.isAbsolute(one));
  const name = createHash("sha256").update(path.resolve(directory)).digest("hex").slice(0, 16);
  return base === undefined ? null : path.join(base, "kontiki", "directories", name);
}

function inHome(): string | undefined {
  try {
    return path.join(os.homedir(), ".local", "state");
  } catch {
    return undefined; // a container's user may have neither HOME nor a passwd entry
  }
}

/** Only the file's existence matters. It contains the directory's path for operators. @throws on an I/O error */
export function writeRecord(record: string, directory: string): void {
  const records = path.dirname(record);
  fs.mkdirSync(records, { recursive: true, mode: 0o700 });
  fs.writeFileSync(record, `${directory}\n`, { flush: true });
  const files = fs.readdirSync(records).map((name) => path.join(records, name));
  if (files.length <= RECORDS_MAX) return;
  const dated = files.map((file) => ({ file, ms: fs.statSync(file, { throwIfNoEntry: false })?.mtimeMs ?? 0 }));
  for (const { file } of dated.sort((a, b) => b.ms - a.ms).slice(RECORDS_MAX)) fs.rmSync(file, { force: true });
}
