/** `import { openQueue } from "kontiki/queue"`: a consumer of share groups, for Kontiki and Apache Kafka. docs/queues.md is the manual. */
import { emitWarning, makeClientWorld } from "./host/client-world.js";
import { ShareQueue } from "./queue/queue.js";
import type { Queue, QueueOptions } from "./queue/types.js";

export { QueueError } from "./queue/queue-error.js";
export type * from "./queue/types.js";

/** Nothing is connected before the first loop asks for a job. @throws QueueError "bad-option" */
export function openQueue(options: QueueOptions): Queue {
  return new ShareQueue(options, { makeWorld: makeClientWorld, warn: emitWarning });
}
