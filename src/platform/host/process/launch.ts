/** Imported first in each process, and in the controller's thread. */
import * as loader from "node:module";
import { POOL_THREADS } from "../threads/libuv-pool-size.js";
import { handleStopSignals } from "./signals.js";

handleStopSignals();

/**
 * libuv reads the size of its thread pool at the first use; on Windows from the initial environment, which child.ts
 * sets.
 */
if (process.platform !== "win32") process.env["UV_THREADPOOL_SIZE"] ??= POOL_THREADS;

/** Node defines this global as an accessor, which V8 cannot inline: a record's path would call it about 50 times. */
Object.defineProperty(globalThis, "Buffer", { value: Buffer, writable: true });

/** Caches compiled code between starts. Each thread enables it for itself. */
if ("enableCompileCache" in loader && typeof loader.enableCompileCache === "function") loader.enableCompileCache();
