/** Validates several batches in one job, because a message to a thread costs about as much as a small batch. */
import type { Job, OwnWorker, ZstdDecoder } from "../../platform/world/world.js";
import { initCodecs } from "./compression-codecs.js";
import { hasManyFrames, INLINE_BYTES } from "./inline-decompression-limits.js";
import { packOutput, unpackOutput } from "./worker-job-output.js";
import { type Accepted, checkProduce, type ProduceRules } from "./validate-produced-batch.js";

export const VALIDATE_GROUP_JOB = "validate-group";

/**
 * A batch with a higher compression ratio is left to `validateBatch`. This bounds the thread's memory, and the delay
 * for the other batches in the job.
 */
const EXPANSION_MAX = 16;

export interface GroupMember {
  readonly bytes: Uint8Array;
  readonly rules: ProduceRules;
}

/** Null if the batch cannot be accepted unchanged. The caller then validates that batch individually. */
export type GroupValidationResult = Accepted | null;

interface Layout {
  readonly rules: ProduceRules[];
  readonly batches: (readonly [end: number, rulesIndex: number])[];
}

/** @param staging space for all batches, in use until the promise settles */
export async function validateGroup(
  worker: OwnWorker,
  group: readonly GroupMember[],
  staging: Uint8Array,
): Promise<readonly GroupValidationResult[]> {
  const layout: Layout = { rules: [], batches: [] };
  let end = 0;
  for (const { bytes, rules } of group) {
    staging.set(bytes, end);
    end += bytes.length;
    const last = layout.rules.at(-1);
    if (last === undefined || !includes(last, rules) || !includes(rules, last)) layout.rules.push(rules);
    layout.batches.push([end, layout.rules.length - 1]);
  }
  const text = JSON.stringify({ ...layout, rules: layout.rules.map(withFiniteLimits) });
  const output = await worker.run(VALIDATE_GROUP_JOB, staging.subarray(0, end), { layout: text });
  return unpackOutput<GroupValidationResult[]>(output).facts;
}

function includes(all: ProduceRules, part: ProduceRules): boolean {
  let name: keyof ProduceRules;
  for (name in part) if (all[name] !== part[name]) return false;
  return true;
}

/** JSON would turn Infinity into null. */
const withFiniteLimits = (rules: ProduceRules): ProduceRules => ({
  ...rules,
  timestampBeforeMaxMs: Math.min(rules.timestampBeforeMaxMs, Number.MAX_VALUE),
  timestampAfterMaxMs: Math.min(rules.timestampAfterMaxMs, Number.MAX_VALUE),
});

export function validateGroupJob(zstd?: ZstdDecoder): Job {
  return async (input, parameters) => {
    await initCodecs();
    const layout = JSON.parse(String(parameters["layout"])) as Layout;
    let start = 0;
    const results = layout.batches.map(([end, rulesIndex]): GroupValidationResult => {
      const bytes = input.subarray(start, end);
      start = end;
      if (hasManyFrames(bytes)) return null;
      const rules = layout.rules[rulesIndex] as ProduceRules;
      const memoryBytes = Math.min(rules.memoryBytes ?? Infinity, Math.max(INLINE_BYTES, bytes.length * EXPANSION_MAX));
      const result = checkProduce(bytes, { ...rules, memoryBytes }, zstd);
      return result.ok && result.rebuilt === null ? result : null;
    });
    return packOutput(results, []);
  };
}
