/** The limits of the registry API. The limits on schema text are in protocol/schemas/schema-format-interface.ts. */
import type { MemoryBudget } from "../../platform/world/memory-budget.js";

const MIB = 1024 * 1024;

export const REGISTRY_LIMITS = {
  subjectChars: 1_000,
  /** Maximum size of a request body or record value. JSON escaping makes both larger than the schema itself. */
  bodyBytes: 8 * MIB,
  /** Maximum number of JSON values in a body. Parsing a million costs the broker's thread 200 ms and 100 MB. */
  bodyValues: 30_000,
  /** Maximum size of a schema's metadata, and separately of its rule set. */
  metadataBytes: 64 * 1024,
  /** Maximum total size of the schemas that one schema references. */
  importsBytes: 16 * MIB,
  responseBytes: 16 * MIB,
  /** Maximum length of each call queue, such as the write queue and the parser queue. */
  waitingCalls: 1_000,
  waitingBytes: 64 * MIB,
  /** Timeout for parsing one schema or comparing two, including thread startup. */
  parseMs: 10_000,
  parseHeapMb: 512,
  /** Timeout for a whole call, including time in queues. */
  callTimeoutMs: 20_000,
} as const;

/** The memory used by one entry of the fingerprint cache, including its key. */
export const FINGERPRINT_BYTES = 360;
const FINGERPRINTS_MAX = 10_000;
/** The minimum budget, so that some schemas can be registered however low the memory limit is. */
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

/** The setting that limits the registry state, which the leader keeps on its heap. */
export const BYTES_MAX_SETTING = "kontiki.schemas.max.bytes";

/** Ids and versions are int32 in records and in clients. */
export const HIGHEST_NUMBER = 2 ** 31 - 1;
