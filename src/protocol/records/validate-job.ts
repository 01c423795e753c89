/**
 * The leader's checks as a job for a worker thread: the batch goes in, a small verdict comes out, with the re-encoded batch if there is one.
 */
import type { OffloadParameters, World, ZstdDecoder } from "../../platform/world/world.js";
import { attributesAt, CODECS } from "./batch.js";
import { initCodecs } from "./codecs.js";
import { hasManyFrames, INLINE_BYTES, queueFullError } from "./inline-limits.js";
import { packOutput, unpackOutput } from "./job-output.js";
import {
  decompressionMemoryBytes,
  isExpensive,
  needsCodec,
  checkProduce,
  applyVerdict,
  validateProduce,
  type Accepted,
  type ProduceRules,
  type Refused,
  type Validated,
  type ProduceCheck,
} from "./validate.js";
import type { ValidationPool } from "./validation-pool.js";

/** The name under which app/ registers `validateJob`. */
export const VALIDATE_JOB = "validate-produce";

/** Compressing is several times slower than decompressing. */
const INLINE_RECOMPRESSED_BYTES = INLINE_BYTES / 4;
const BATCH_STEPS = 50;
/** Re-encoded batches are held until the whole request is validated. The producer retries those that did not fit. */
const GROWN_TOO_MUCH: Refused = {
  ok: false,
  error: "REQUEST_TIMED_OUT",
  message:
    "the batches in this request are too large to append together after recompression to the topic's compression.type",
  recordErrors: [],
};

/**
 * Checks cheap batches here, and expensive ones in a worker thread.
 * @param bytes must not change until the promise settles; stamped in place
 */
export async function validateBatch(
  world: Pick<World, "offload" | "zstdDecoder">,
  bytes: Uint8Array,
  rules: ProduceRules,
): Promise<Validated> {
  if (!needsCodec(bytes, rules)) return validateProduce(bytes, rules);
  if (!isExpensive(bytes, rules) && !hasManyFrames(bytes)) {
    // Only decompressing shows how much a small batch expands: the sizes in its headers are optional or unverified.
    const memoryBytes = mayRecompress(bytes, rules) ? INLINE_RECOMPRESSED_BYTES : INLINE_BYTES;
    const validated = validateProduce(bytes, { ...rules, memoryBytes }, world.zstdDecoder);
    if (validated.ok || validated.error !== "MESSAGE_TOO_LARGE") return validated;
  }
  try {
    return applyVerdict(bytes, readVerdict(await world.offload(VALIDATE_JOB, bytes, { ...rules })));
  } catch (error) {
    return { ok: false, ...queueFullError(error), recordErrors: [] };
  }
}

const mayRecompress = (bytes: Uint8Array, { compression }: ProduceRules) =>
  compression !== "producer" && compression !== CODECS[attributesAt(bytes) & 7];

/**
 * Returns `validateBatch` for the batches of one request. Small batches are checked one after the other, in slices: a
 * request can have thousands, which would block the event loop, or overflow the queue of the worker threads.
 */
export function requestValidator(
  world: Pick<World, "offload" | "slices" | "memoryBudget" | "zstdDecoder">,
  pool?: ValidationPool,
): (bytes: Uint8Array, rules: ProduceRules) => Promise<Validated> {
  const slice = world.slices.task("batch validation");
  const memoryBytes = decompressionMemoryBytes(world.memoryBudget.limits);
  let growthLeftBytes = memoryBytes / 4;
  let previous: Promise<unknown> = Promise.resolve();
  const validateAlone = (bytes: Uint8Array, rules: ProduceRules) => {
    const validate = async () => {
      const result = await validateBatch(world, bytes, rules);
      if (!result.ok || result.batch.length <= bytes.length) return result;
      if (growthLeftBytes <= 0) return GROWN_TOO_MUCH;
      growthLeftBytes -= result.batch.length - bytes.length;
      return result;
    };
    if (isExpensive(bytes, rules)) return validate();
    const validated = previous.then(() => (slice.isOver(BATCH_STEPS) ? slice.next().then(validate) : validate()));
    previous = validated;
    return validated;
  };
  return (bytes, topicRules) => {
    const rules = { ...topicRules, memoryBytes };
    const pooled = needsCodec(bytes) && !mayRecompress(bytes, rules) ? pool?.offer(bytes, rules) : null;
    if (pooled == null) return validateAlone(bytes, rules);
    return pooled.then((verdict) => (verdict === null ? validateAlone(bytes, rules) : applyVerdict(bytes, verdict)));
  };
}

/** Runs in the worker thread, which has to load the codecs itself. */
export function validateJobWith(zstd?: ZstdDecoder) {
  return async (input: Uint8Array, parameters: OffloadParameters): Promise<Uint8Array> => {
    await initCodecs();
    const rules = parameters as unknown as ProduceRules; // from validateBatch, of the same build
    return writeVerdict(checkProduce(input, rules, zstd));
  };
}

export const validateJob = validateJobWith();

type Facts = Refused | Omit<Accepted, "rebuilt">;

export function writeVerdict(verdict: ProduceCheck): Uint8Array {
  const { rebuilt, ...facts } = verdict.ok ? verdict : { ...verdict, rebuilt: null };
  return packOutput(facts satisfies Facts, rebuilt === null ? [] : [rebuilt]);
}

export function readVerdict(output: Uint8Array): ProduceCheck {
  const { facts, bytes } = unpackOutput<Facts>(output);
  return facts.ok ? { ...facts, rebuilt: bytes.length > 0 ? bytes : null } : facts;
}
