/** Checks the keys and values that `kontiki produce` writes without encoding them against the schema registry. */
import { answered } from "../../client/cluster/errors.js";
import type { RegistryClient } from "../../client/schemas/registry-client.js";
import type { Clock } from "../../platform/world/clock.js";
import { within } from "../../platform/world/within.js";
import { asBuffer } from "../../protocol/records/batch.js";
import type { MapEntries } from "../../protocol/schemas/format.js";
import { readFramed, type RecordPart } from "../../protocol/schemas/framing.js";
import { isJsonObject, type Json } from "../../protocol/schemas/json-text.js";
import { type Decoded, PLAIN, RecordDecoder } from "../schemas/record-decoder.js";
import type { SchemaCheck } from "./load-check.js";
import { isSameJson, jsonIn } from "./same-json.js";

/** A warning must not make writes depend on the registry's availability. */
const SUBJECT_TIMEOUT_MS = 5_000;
const OPTION = { key: "--key-schema", value: "--schema" } as const;

export interface SchemaCheckOptions {
  readonly topic: string;
  /** The parts that are written as bytes. */
  readonly parts: readonly RecordPart[];
  readonly note: (text: string) => void;
}

export function schemaCheck(registry: RegistryClient | null, clock: Clock, options: SchemaCheckOptions): SchemaCheck {
  const { topic, parts, note } = options;
  const decoder = registry && new RecordDecoder(registry, clock);
  const seen = new Set<string>();
  const isFirst = (kind: string) => !seen.has(kind) && Boolean(seen.add(kind));
  const hasSubject = async (part: RecordPart) =>
    registry !== null &&
    (await within(clock, SUBJECT_TIMEOUT_MS, answered(registry.versions(`${topic}-${part}`)), null)) != null;
  return async (lines, reject) => {
    for (const { number, record, saved } of lines)
      for (const part of parts) {
        const [bytes, headers] = [record?.[part] ?? null, record?.headers ?? []];
        if (bytes === null) continue;
        if (readFramed(part, bytes, headers) === null) {
          if (isFirst(part) && (await hasSubject(part)))
            note(
              `${topic} has the subject ${topic}-${part}, but ${part}s are written without a schema, so consumers that expect one will fail: ${OPTION[part]} encodes JSON with it; --keep-bytes turns this warning off`,
            );
        } else if (saved?.decodedParts.includes(part) === true) {
          const decode = async (mapEntries?: MapEntries) =>
            (await decoder?.decode(part, bytes, headers, { topic, mapEntries })) ?? PLAIN;
          const read = await decode();
          const advice = `${OPTION[part]} writes "decoded" with the schema of ${topic}-${part}; --keep-bytes writes the saved bytes`;
          const obstacle = obstacleOf(read);
          if (obstacle !== null && isFirst(`unverified ${part}`))
            note(`edits in "decoded" are ignored, and schema ids are not verified: ${obstacle}. ${advice}`);
          let problem = obstacle === null ? problemOf(part, read, saved.line) : null;
          // The record may have been saved with --map-entries.
          for (const mapEntries of ["counted", "skipped"] as const)
            if (problem !== null && problemOf(part, await decode(mapEntries), saved.line) === null) problem = null;
          if (problem !== null) reject(number, `${problem}. ${advice}`);
        } else if (saved !== undefined && isFirst(`undecoded ${part}`) && (await hasSubject(part)))
          note(
            `${part}s without "decoded" keep their schema ids, which may mean other schemas if they were saved with another registry; --keep-bytes turns this warning off`,
          );
      }
  };
}

/** Why the bytes cannot be compared with `decoded`; null if they can. */
function obstacleOf(read: Decoded): string | null {
  if (read.kind === "plain") return "the cluster has no schema registry, and no --registry is given";
  return read.kind === "unread" && (read.cause === "unavailable" || read.cause === "denied") ? read.reason : null;
}

function problemOf(part: RecordPart, read: Decoded, line: Uint8Array): string | null {
  if (read.kind !== "decoded")
    return `the ${part}'s schema id is unknown in this registry, or means a schema that cannot read it (--registry names another registry)`;
  const fieldOf = (json: Json | undefined, name: string) => (isJsonObject(json) ? json.get(name) : undefined);
  const saved = fieldOf(fieldOf(jsonIn(asBuffer(line).toString()), "decoded"), part);
  return isSameJson(saved, jsonIn(read.json))
    ? null
    : `"decoded" differs from the ${part}'s bytes: one was edited, or the schema id means another schema in this registry`;
}
