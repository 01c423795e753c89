/**
 * Runs the compactor in a worker thread, which keeps its state between the steps of a pass. Only bytes and plain values
 * cross threads.
 *
 *   step      input                                      output
 *   begin     the last record of each producer
 *   aborted   aborted transactions of the next batches
 *   index     batches                                    the offset up to which keys are indexed
 *   confirm   the batches after that offset              whether the indexed transactions have committed
 *   decide    none; the rules are parameters
 *   rewrite   batches                                    compacted batches
 */
import { assert } from "../../../platform/base/assert.js";
import { initCodecs } from "../../../protocol/records/compression-codecs.js";
import { packOutput } from "../../../protocol/records/worker-job-output.js";
import type { OffloadParameters, OffloadMemory } from "../../../platform/world/world.js";
import { AbortedData, type FilterRules, type LastRecord, type TransactionRange } from "./batch-filter.js";
import { ChunkCompactor, type ChunkRange } from "./chunk-compactor.js";

/** The name under which `compactJob` is registered as a worker job. */
export const COMPACT_JOB = "compact";

const COMPACTOR = "compactor";
const NOTHING = new Uint8Array(0);

export async function compactJob(
  input: Uint8Array,
  parameters: OffloadParameters,
  memory: OffloadMemory,
): Promise<Uint8Array> {
  const number = (name: string): number => {
    const value = parameters[name];
    assert(typeof value === "number", `${name} is a number`);
    return value;
  };
  if (parameters["step"] === "begin") {
    await initCodecs();
    const { lastRecords } = readFacts(input, 0);
    const hashStart = [number("hash0"), number("hash1"), number("hash2"), number("hash3")];
    const options = { keysMaxBytes: number("keysMaxBytes"), hashStart };
    memory.set(COMPACTOR, new ChunkCompactor(new AbortedData([]), lastRecords, options));
    return NOTHING;
  }
  const compactor = memory.get(COMPACTOR);
  assert(compactor instanceof ChunkCompactor, "a pass starts with the step begin");
  const range = (): ChunkRange => ({ from: number("from"), end: number("end") });
  switch (parameters["step"]) {
    case "aborted":
      compactor.aborted.replace(readFacts(input, Infinity).aborted);
      return NOTHING;
    case "index":
      return packOutput(compactor.index(input, range(), number("dirtyFrom")), []);
    case "confirm":
      return packOutput(compactor.confirm(input, range(), number("indexedTo")), []);
    case "decide":
      compactor.begin({ ...readRules(number), isEverywhere: parameters["isEverywhere"] === true });
      return NOTHING;
    default: {
      const left: Uint8Array[] = [];
      const facts = compactor.rewrite(input, range(), parameters["closes"] === true, (batch) => void left.push(batch));
      return packOutput(facts, left);
    }
  }
}

function readRules(number: (name: string) => number): Omit<FilterRules, "isEverywhere"> {
  return {
    nowMs: number("nowMs"),
    deleteRetentionMs: number("deleteRetentionMs"),
    forgetBelow: number("forgetBelow"),
    indexedTo: number("indexedTo"),
    logEnd: number("logEnd"),
  };
}

const ENTRY_LONGS = 4;

/** Encodes each entry as four int64 values, with the aborted transactions first. */
export function writeFacts(
  aborted: readonly TransactionRange[],
  lastRecords: Iterable<readonly [bigint, LastRecord]>,
): Uint8Array {
  const longs: bigint[] = [];
  for (const one of aborted) longs.push(one.producerId, BigInt(one.firstOffset), BigInt(one.lastOffset), 0n);
  for (const [id, { epoch, lastOffset, retriedFrom = lastOffset }] of lastRecords)
    longs.push(id, BigInt(epoch), BigInt(lastOffset), BigInt(retriedFrom));
  return new Uint8Array(BigInt64Array.from(longs).buffer);
}

function readFacts(
  bytes: Uint8Array,
  abortedCount: number,
): { readonly aborted: TransactionRange[]; readonly lastRecords: Map<bigint, LastRecord> } {
  const longs = new BigInt64Array(new Uint8Array(bytes).buffer);
  const aborted: TransactionRange[] = [];
  const lastRecords = new Map<bigint, LastRecord>();
  for (let at = 0; at < longs.length; at += ENTRY_LONGS) {
    const [producerId = 0n, first = 0n, second = 0n, third = 0n] = longs.subarray(at, at + ENTRY_LONGS);
    if (aborted.length < abortedCount)
      aborted.push({ producerId, firstOffset: Number(first), lastOffset: Number(second) });
    else lastRecords.set(producerId, { epoch: Number(first), lastOffset: Number(second), retriedFrom: Number(third) });
  }
  return { aborted, lastRecords };
}
