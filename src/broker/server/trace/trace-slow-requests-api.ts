/**
 * TraceSlow, version 0 (Kontiki-specific): records where slow requests spend their time, and returns the results. The
 * trace runs for the requested duration, or until the client disconnects.
 *
 * Needs ALTER on the cluster, because it adds overhead and reveals client ids and topic names.
 */
import { errorCode } from "../../../protocol/wire/errors.js";
import type { Clock } from "../../../platform/world/clock.js";
import { CLUSTER_DENIED } from "../shared-authorization-checks.js";
import { handler } from "../api-handler-wrapper.js";
import type { RequestContext } from "../request-context.js";
import { SlowRequestRecorder } from "./slow-request-recorder.js";

const FOR_MAX_MS = 600_000;
/** Garbage collections are reported a little late. */
const LATE_MS = 10;

export const traceSlow = handler("TraceSlow", async (services, { forMs, overMs }, context) => {
  const { tracing, world } = services;
  if (!context.may("alter", "cluster")) return { body: CLUSTER_DENIED };
  if (forMs < 0 || forMs > FOR_MAX_MS || !(overMs >= 0))
    return errorResponse(`a trace can run for at most ${FOR_MAX_MS / 1_000} s, and its threshold must not be negative`);
  if (tracing.recorder !== null) return errorResponse("another trace is running on this node: retry after it finishes");
  if (forMs === 0) return { body: {} };
  const recorder = new SlowRequestRecorder(world, overMs);
  tracing.recorder = recorder;
  await timeOrEnd(world.clock, forMs, context);
  tracing.recorder = null;
  await world.clock.sleep(LATE_MS);
  return { body: recorder.end() };
});

function errorResponse(errorMessage: string) {
  return { body: { errorCode: errorCode("INVALID_REQUEST"), errorMessage } };
}

/**
 * Resolves after `forMs`, or when the client has disconnected or half-closed its connection. Kontiki's command does
 * neither before the response.
 */
function timeOrEnd(clock: Clock, forMs: number, { connection }: RequestContext): Promise<void> {
  return new Promise((resolve) => {
    const end = () => {
      timer.cancel();
      forget();
      delete connection.onFinish;
      resolve();
    };
    const timer = clock.after(forMs, end);
    const forget = connection.onClose(end);
    connection.onFinish = end;
  });
}
