import { isJsonObject, type Json } from "../parse-json.js";

/** Numbered so that a later draft is greater. */
export type Draft = 4 | 6 | 7 | 2019 | 2020;

const DRAFTS: ReadonlyMap<string, Draft> = new Map([
  ["draft-04", 4],
  ["draft-06", 6],
  ["draft-07", 7],
  ["draft/2019-09", 2019],
  ["draft/2020-12", 2020],
]);

/** Returns the draft whose meta-schema has this URI. */
export function draftAt(uri: string): Draft | undefined {
  return DRAFTS.get(/^https?:\/\/json-schema\.org\/(.{8,13})\/schema#?$/.exec(uri)?.[1] ?? "");
}

/** Draft 7 unless `$schema` names another known one. */
export function draftOf(root: Json): Draft {
  const uri = isJsonObject(root) ? root.get("$schema") : undefined;
  return (typeof uri === "string" ? draftAt(uri) : undefined) ?? 7;
}
