/**
 * The leader's checks as a job for a worker thread: the batch goes in, a small verdict comes out, with the re-encoded batch if there is one.
 */
import type { OffloadParameters, World } from "../../platform/world/world.js";
import { initCodecs } from "./codecs.js";
import { packOutput, unpackOutput } from "./job-output.js";
import {
  isExpensive,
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

/**
 * Checks cheap batches here, and expensive ones in a worker thread.
 * @param bytes must not change until the promise settles; stamped in place
 */
export async function validateBatch(
  world: Pick<World, "offload">,
  bytes: Uint8Array,
  rules: ProduceRules,
): Promise<Validated> {
  if (!isExpensive(bytes, rules)) return validateProduce(bytes, rules);
  return applyVerdict(bytes, readVerdict(await world.offload(VALIDATE_JOB, bytes, { ...rules })));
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
