/**
 * The console's worker thread, started by node/console/api-thread.ts. A failure stops only this thread, not
 * the node.
 */
import "../../platform/host/process/launch.js";
import type { ApiSettings } from "../../node/console/worker-message-types.js";
import type { NumberedCall } from "../../node/console/api-thread.js";
import { makeClientWorld } from "../../platform/host/client-library-runtime.js";
import { threadSide, type ThreadSide } from "../../platform/host/threads/thread.js";
import { ConsoleApi } from "./api.js";
import { ROUTES } from "./route-table.js";

function run(side: ThreadSide): void {
  const world = makeClientWorld((cause) => side.failed(cause));
  const api = new ConsoleApi(world, side.data as ApiSettings, ROUTES, (line) => side.send(line));
  const calls = new Map<number, AbortController>();
  side.handle("call", (argument) => {
    const { id, call } = argument as NumberedCall;
    const gone = new AbortController();
    calls.set(id, gone);
    return api.call(call, gone.signal).finally(() => calls.delete(id));
  });
  side.handle("cancel", (id) => calls.get(id as number)?.abort());
  side.handle("has-sessions", () => api.sessions.count() > 0);
}

const side = threadSide();
if (side !== null) run(side);
