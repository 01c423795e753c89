import { errorCode } from "../base/cross-realm-type-checks.js";

/** The code of a job whose thread could not start or has ended. */
export const WORKER_ENDED = "worker-ended";
const CODES: ReadonlySet<string> = new Set([WORKER_ENDED, "ERR_WORKER_OUT_OF_MEMORY", "queue-full"]);

/** Whether a job failed for lack of a thread, rather than with an error of its own. A later job gets a new thread. */
export function isWorkerFailure(error: unknown): boolean {
  return CODES.has(errorCode(error));
}
