/** Parses a results file and validates every field, because the file may be truncated, edited or unrelated. */
import { isObject } from "../json-validators.js";
import { RESULTS, type Results, VERSION } from "../benchmark-result-types.js";

const NOT_OURS = "does not contain comparison results: `kontiki compare --out FILE` writes them";

/** @returns the results, or `wrong`: an error message to be prefixed with the file name */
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
  // The cast is safe, because every field was validated.
  return wrong === null ? (value as unknown as Results) : { wrong: `is corrupt: ${wrong}` };
}

function parsed(text: string): unknown {
  try {
    return JSON.parse(text) as unknown;
  } catch {
    return undefined; // unambiguous, because JSON.parse never returns undefined
  }
}

function noJson(text: string): string {
  if (text === "") return "is empty";
  return text.startsWith("{") && !text.endsWith("}") ? "is truncated" : NOT_OURS;
}
