/** Reads results from a file, and checks each field: the file may be truncated, edited or another one. */
import { isObject } from "../checks.js";
import { RESULTS, type Results, VERSION } from "../results.js";

const NOT_OURS = "does not contain comparison results: `kontiki compare --out FILE` writes them";

/** @returns `wrong`: the end of a sentence that begins with the file's name */
export function readResults(text: string): Results | { readonly wrong: string } {
  const value = parsed(text);
  if (value === undefined) return { wrong: noJson(text.trim()) };
  const version = isObject(value) ? value["version"] : undefined;
  if (!isObject(value) || typeof version !== "number" || !("measurements" in value)) return { wrong: NOT_OURS };
  if (version > VERSION) {
    return {
      wrong: `was written by a newer kontiki (results format ${version}, this build reads ${VERSION}): open it with the newer build`,
    };
  }
  const wrong = RESULTS(value, "");
  return wrong === null ? (value as unknown as Results) : { wrong: `is corrupt: ${wrong}` }; // each field was looked at
}

function parsed(text: string): unknown {
  try {
    return JSON.parse(text) as unknown;
  } catch {
    return undefined; // what JSON.parse never gives
  }
}

function noJson(text: string): string {
  if (text === "") return "is empty";
  return text.startsWith("{") && !text.endsWith("}") ? "is truncated" : NOT_OURS;
}
