/** The limits of the registry's API. Those of a schema's text are in protocol/schemas/format.ts. */
import type { MemoryBudget } from "../../platform/world/memory.js";

const MIB = 1024 * 1024;

export const REGISTRY_LIMITS = {
  subjectChars: 1_000,
  /** Of a request's body, and of a record's value. JSON's escapes make both larger than the schema in them. */
  bodyBytes: 8 * MIB,
  /** Of JSON values in a body, which is parsed on the broker's thread: a million take it 200 ms and 100 MB. */
  bodyValues: 30_000,
  /** Of a schema's metadata, and of its rule set. */
  metadataBytes: 64 * 1024,
  /** Of all the texts that one schema refers to. */
  importsBytes: 16 * MIB,
  responseBytes: 16 * MIB,
  /** Of the calls that wait to write, and likewise of those that wait for the parser. */
  waitingCalls: 1_000,
  waitingBytes: 64 * MIB,
  /** Of parsing one schema or comparing two, with the start of the thread. */
  parseMs: 10_000,
  parseHeapMb: 512,
  /** Of a whole call, with its waiting. */
  answerMs: 20_000,
} as const;

/** The cached fingerprints of a text, with their key. */
export const FINGERPRINT_BYTES = 360;
const FINGERPRINTS_MAX = 10_000;
/** Some schemas can be registered under any limit. */
const SHARE_MIN_BYTES = MIB;

/** The limits that depend on the broker's memory. */
export function memoryLimits({ shares, limits }: MemoryBudget) {
  const shareBytes = Math.max(SHARE_MIN_BYTES, shares.schemas.limitBytes);
  const fingerprints = Math.min(FINGERPRINTS_MAX, Math.floor(shareBytes / 16 / FINGERPRINT_BYTES));
  return {
    fingerprints,
    stateBytes: shareBytes - fingerprints * FINGERPRINT_BYTES,
    waitingBytes: Math.min(REGISTRY_LIMITS.waitingBytes, limits.heapBytes / 32),
    parseHeapMb: Math.min(REGISTRY_LIMITS.parseHeapMb, Math.floor(limits.processBytes / 4 / MIB)),
  };
}

/** The setting that bounds the state, which is in the heap of whichever broker leads. */
export const BYTES_MAX_SETTING = "kontiki.schemas.max.bytes";

/** Ids and versions are int32 in records and in clients. */
export const HIGHEST_NUMBER = 2 ** 31 - 1;
