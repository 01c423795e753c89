/** Makes a folder, and those above it. */
import * as fs from "node:fs";
import { errorCode } from "../../base/realm.js";

/** @returns the first one that it has made; undefined if all were there */
export async function makeFolder(path: string, mode: number): Promise<string | undefined> {
  try {
    return await fs.promises.mkdir(path, { recursive: true, mode });
  } catch (error) {
    if (errorCode(error) !== "ENOENT") throw error;
    // Node looks for the folder after a failure, and reports that it is missing. Only the synchronous call tells of a full or broken disk.
    return fs.mkdirSync(path, { recursive: true, mode });
  }
}
