/**
 * `import { openQueue } from "kontiki/queue"`: sends jobs, and consumes them in share groups, for Kontiki and Apache
 * Kafka. docs/develop/queues.md is the manual.
 */
import { emitWarning, makeClientWorld } from "./platform/host/client-library-runtime.js";
import { ShareQueue } from "./client/queue/queue.js";
import type { Queue, QueueOptions } from "./client/queue/types.js";

export { QueueError } from "./client/queue/queue-error.js";
export type * from "./client/queue/types.js";

/**
 * Creates a client that sends jobs and consumes them in a share group. The client connects on first use.
 *
 * @throws QueueError "bad-option" if an option is invalid
 */
export function openQueue(options: QueueOptions): Queue {
  return new ShareQueue(options, { makeWorld: makeClientWorld, warn: emitWarning });
}
