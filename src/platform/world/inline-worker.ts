/** A dedicated worker without its own thread. Jobs run sequentially in the caller's thread, and share their memory. */
import { never } from "./halt-guard.js";
import type { OffloadMemory, OwnWorker } from "./world.js";

/** @param runWith makes the function that runs one job with that memory */
export function inlineWorker(runWith: (memory: OffloadMemory) => OwnWorker["run"]): OwnWorker {
  const memory: OffloadMemory = new Map();
  const runJob = runWith(memory);
  let before: Promise<unknown> = Promise.resolve();
  let ended = false;
  return {
    run(job, input, parameters) {
      if (ended) return never();
      const done = before.then(() => (ended ? never<Uint8Array>() : runJob(job, input, parameters)));
      before = done.catch(() => undefined); // the caller handles the error
      return done;
    },
    end() {
      ended = true;
      memory.clear();
    },
  };
}
