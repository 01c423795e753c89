/**
 * The leader's checks as a job for a worker thread: the batch goes in, a small verdict comes out, with the re-encoded batch if there is one.
 */
import type { OffloadParameters, World } from "../../platform/world/world.js";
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

/** The name under which app/ registers `validateJob`. */
export const VALIDATE_JOB = "validate-produce";

/** Compressing is several times slower than decompressing. */
const INLINE_RECOMPRESSED_BYTES = INLINE_BYTES / 4;
const BATCH_STEPS = 50;
/** Re-encoded batches are held until the whole request is validated. The producer retries those that did not fit. */
const GROWN_TOO_MUCH: Refused = {
  ok: false,
  error: "REQUEST_TIMED_OUT",
  message: "the request's batches are too large in the topic's compression to be appended together",
  recordErrors: [],
};

/**
 * Checks cheap batches here, and expensive ones in a worker thread.
 * @param bytes must not change until the promise settles; stamped in place
 */
export async function validateBatch(
  world: Pick<World, "offload">,
  bytes: Uint8Array,
  rules: ProduceRules,
): Promise<Validated> {
  if (!needsCodec(bytes, rules)) return validateProduce(bytes, rules);
  if (!isExpensive(bytes, rules) && !hasManyFrames(bytes)) {
    // Only decompressing shows how much a small batch expands: the sizes in its headers are optional or unverified.
    const memoryBytes = mayRecompress(bytes, rules) ? INLINE_RECOMPRESSED_BYTES : INLINE_BYTES;
    const validated = validateProduce(bytes, { ...rules, memoryBytes });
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
  world: Pick<World, "offload" | "slices" | "memoryBudget">,
): (bytes: Uint8Array, rules: ProduceRules) => Promise<Validated> {
  const slice = world.slices.task("batch validation");
  const memoryBytes = decompressionMemoryBytes(world.memoryBudget.limits);
  let growthLeftBytes = memoryBytes / 4;
  let previous: Promise<unknown> = Promise.resolve();
  return (bytes, rules) => {
    const validate = async () => {
      const result = await validateBatch(world, bytes, { ...rules, memoryBytes });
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
}

/** Runs in the worker thread, which has to load the codecs itself. */
export async function validateJob(input: Uint8Array, parameters: OffloadParameters): Promise<Uint8Array> {
  await initCodecs();
  return writeVerdict(checkProduce(input, parameters as unknown as ProduceRules)); // from validateBatch, of the same build
}

type Facts = Refused | Omit<Accepted, "rebuilt">;

export function writeVerdict(verdict: ProduceCheck): Uint8Array {
  const { rebuilt, ...facts } = verdict.ok ? verdict : { ...verdict, rebuilt: null };
  return packOutput(facts satisfies Facts, rebuilt === null ? [] : [rebuilt]);
}

export function readVerdict(output: Uint8Array): ProduceCheck {
  const { facts, bytes } = unpackOutput<Facts>(output);
  return facts.ok ? { ...facts, rebuilt: bytes.length > 0 ? bytes : null } : facts;
}
