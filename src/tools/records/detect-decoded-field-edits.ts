/** Detects edits to a saved record's `decoded` field, by comparing it with the decoded bytes. Performs no I/O. */
import { printLogicalBytes } from "../../protocol/schemas/avro/binary-logical-types.js";
import { isJsonArray, isJsonObject, type Json, JsonNumber, printJson } from "../../protocol/schemas/parse-json.js";
import { misleadingDecimal } from "../../protocol/schemas/protobuf/well-known-type-validation.js";
import type { Decoded } from "../schemas/record-decoder.js";
import { isSameJson, jsonIn } from "./same-json.js";

/** `rounded`: a number has passed through a double, as in JavaScript and in jq before 1.7. */
export type Difference = "edited" | "rounded";

type Read = Extract<Decoded, { kind: "decoded" }>;

const DURATION_BYTES = 12;
const DOUBLE_DIGITS = 17;

export function differences(saved: Json | undefined, read: Read): ReadonlySet<Difference> {
  const found = new Set<Difference>();
  const compare = (a: Json | undefined, b: Json | undefined): void => {
    if (isJsonArray(a) && isJsonArray(b)) {
      if (a.length !== b.length) found.add("edited");
      a.forEach((one, i) => compare(one, b[i]));
    } else if (isJsonObject(a) && isJsonObject(b)) {
      if (a.size !== b.size) found.add("edited");
      a.forEach((one, name) => compare(one, b.get(name)));
    } else if (!isSameJson(a, b) && !isEarlierForm(a, b, read)) found.add(isRounded(a, b) ? "rounded" : "edited");
  };
  compare(saved, jsonIn(read.json));
  return found;
}

function isRounded(saved: Json | undefined, now: Json | undefined): boolean {
  if (!(now instanceof JsonNumber)) return false;
  const double = Number(printJson(now));
  return [String(double), double.toPrecision(DOUBLE_DIGITS)].some((text) => isSameJson(saved, jsonIn(text)));
}

/**
 * Earlier versions saved Avro's durations, big decimals and decimals beyond their precision as strings of bytes, and
 * did not pad the base64 of a Protobuf decimal that looks like a number.
 */
function isEarlierForm(saved: Json | undefined, now: Json | undefined, read: Read): boolean {
  if (typeof saved !== "string" || now === undefined) return false;
  if (read.type === "PROTOBUF") return misleadingDecimal(new Map([["value", saved]]))?.value === now;
  const [bytes, text] = [Buffer.from(saved, "latin1"), printJson(now)];
  if (read.type !== "AVRO" || bytes.toString("latin1") !== saved) return false;
  const scale = text.split(".")[1]?.length ?? 0;
  return (
    (bytes.length === DURATION_BYTES && printLogicalBytes(bytes, { name: "duration" }).json === text) ||
    printLogicalBytes(bytes, { name: "big-decimal" }).json === text ||
    (read.warnings !== undefined && printLogicalBytes(bytes, { name: "decimal", precision: 0, scale }).json === text)
  );
}
