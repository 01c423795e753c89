/**
 * Produce validation as a worker thread job. The input is a batch. The output is the validation result, plus the
 * re-encoded batch if there is one.
 */
import type { Clock } from "../../platform/world/clock.js";
import { SLICE_STEPS } from "../../platform/world/time-slices.js";
import type { OffloadParameters, World, ZstdDecoder } from "../../platform/world/world.js";
import { attributesAt, CODECS } from "./batch.js";
import { initCodecs } from "./compression-codecs.js";
import { hasManyFrames, INLINE_BYTES, queueFullError } from "./inline-decompression-limits.js";
import { packOutput, unpackOutput } from "./worker-job-output.js";
import {
  decompressionMemoryBytes,
  isExpensive,
  needsCodec,
  checkProduce,
  applyCheckResult,
  validateProduce,
  type Accepted,
  type ProduceRules,
  type Rejected,
  type Validated,
  type ProduceCheck,
} from "./validate-produced-batch.js";
import type { ValidationPool } from "./validation-pool.js";

/** The name under which `validateJob` is registered as a worker job. */
export const VALIDATE_JOB = "validate-produce";

/** Compressing is several times slower than decompressing. */
const INLINE_RECOMPRESSED_BYTES = INLINE_BYTES / 4;
const BATCH_STEPS = 50;
/** A request's budget for synchronous validation. The batch limit is for simulations, where work takes no time. */
const IMMEDIATE = { ms: 5, batches: SLICE_STEPS / BATCH_STEPS };
/** Re-encoded batches are held until the whole request is validated. The producer retries those that did not fit. */
const GROWN_TOO_MUCH: Rejected = {
  ok: false,
  error: "REQUEST_TIMED_OUT",
  message:
    "the batches in this request are too large to append together after recompression to the topic's compression.type",
  recordErrors: [],
};

/**
 * Validates cheap batches on the event loop, and expensive batches in a worker thread.
 * @param bytes must not change until the promise settles; the header is updated in place
 */
export async function validateBatch(
  world: Pick<World, "offload" | "zstdDecoder">,
  bytes: Uint8Array,
  rules: ProduceRules,
): Promise<Validated> {
  return validateInline(world, bytes, rules) ?? (await validateInWorker(world, bytes, rules));
}

/** @returns null if the batch is too expensive for the event loop */
function validateInline(world: Pick<World, "zstdDecoder">, bytes: Uint8Array, rules: ProduceRules): Validated | null {
  if (!needsCodec(bytes, rules)) return validateProduce(bytes, rules);
  if (isExpensive(bytes, rules) || hasManyFrames(bytes)) return null;
  // Only decompressing shows how much a small batch expands: the sizes in its headers are optional or unverified.
  const memoryBytes = mayRecompress(bytes, rules) ? INLINE_RECOMPRESSED_BYTES : INLINE_BYTES;
  const validated = validateProduce(bytes, { ...rules, memoryBytes }, world.zstdDecoder);
  return validated.ok || validated.error !== "MESSAGE_TOO_LARGE" ? validated : null;
}

async function validateInWorker(
  world: Pick<World, "offload">,
  bytes: Uint8Array,
  rules: ProduceRules,
): Promise<Validated> {
  try {
    return applyCheckResult(bytes, decodeCheckResult(await world.offload(VALIDATE_JOB, bytes, { ...rules })));
  } catch (error) {
    return { ok: false, ...queueFullError(error), recordErrors: [] };
  }
}

const mayRecompress = (bytes: Uint8Array, { compression }: ProduceRules) =>
  compression !== "producer" && compression !== CODECS[attributesAt(bytes) & 7];

/**
 * Returns a validator for the batches of one request. The first small batches are validated synchronously, so they
 * count as request time and never wait for background work. The rest are validated one at a time, yielding
 * periodically: a request can contain thousands, which would block the event loop or overflow the worker queue.
 */
export function requestValidator(
  world: Pick<World, "offload" | "slices" | "memoryBudget" | "zstdDecoder"> & { readonly clock: Pick<Clock, "nowMs"> },
  pool?: ValidationPool,
): (bytes: Uint8Array, rules: ProduceRules) => Validated | Promise<Validated> {
  const slice = world.slices.task("batch validation");
  const memoryBytes = decompressionMemoryBytes(world.memoryBudget.limits);
  const immediateEndMs = world.clock.nowMs() + IMMEDIATE.ms;
  let immediateLeft = IMMEDIATE.batches;
  let growthLeftBytes = memoryBytes / 4;
  let previous: Promise<unknown> = Promise.resolve();
  const validateAlone = (bytes: Uint8Array, rules: ProduceRules): Validated | Promise<Validated> => {
    const limitGrowth = (result: Validated) => {
      if (!result.ok || result.batch.length <= bytes.length) return result;
      if (growthLeftBytes <= 0) return GROWN_TOO_MUCH;
      growthLeftBytes -= result.batch.length - bytes.length;
      return result;
    };
    const validate = () => validateBatch(world, bytes, rules).then(limitGrowth);
    if (isExpensive(bytes, rules)) return validate();
    let step = () => (slice.isOver(BATCH_STEPS) ? slice.next().then(validate) : validate());
    if (immediateLeft-- > 0 && world.clock.nowMs() < immediateEndMs) {
      const result = validateInline(world, bytes, rules);
      if (result !== null) return limitGrowth(result);
      step = () => validateInWorker(world, bytes, rules).then(limitGrowth);
    }
    const validated = previous.then(step);
    previous = validated;
    return validated;
  };
  return (bytes, topicRules) => {
    const rules = { ...topicRules, memoryBytes };
    const pooled = needsCodec(bytes) && !mayRecompress(bytes, rules) ? pool?.offer(bytes, rules) : null;
    if (pooled == null) return validateAlone(bytes, rules);
    return pooled.then((result) => (result === null ? validateAlone(bytes, rules) : applyCheckResult(bytes, result)));
  };
}

/** Runs in the worker thread, which has to load the codecs itself. */
export function validateJobWith(zstd?: ZstdDecoder) {
  return async (input: Uint8Array, parameters: OffloadParameters): Promise<Uint8Array> => {
    await initCodecs();
    const rules = parameters as unknown as ProduceRules; // the cast is safe: `validateBatch` sent these rules
    return encodeCheckResult(checkProduce(input, rules, zstd));
  };
}

export const validateJob = validateJobWith();

type Facts = Rejected | Omit<Accepted, "rebuilt">;

export function encodeCheckResult(result: ProduceCheck): Uint8Array {
  const { rebuilt, ...facts } = result.ok ? result : { ...result, rebuilt: null };
  return packOutput(facts satisfies Facts, rebuilt === null ? [] : [rebuilt]);
}

export function decodeCheckResult(output: Uint8Array): ProduceCheck {
  const { facts, bytes } = unpackOutput<Facts>(output);
  return facts.ok ? { ...facts, rebuilt: bytes.length > 0 ? bytes : null } : facts;
}
