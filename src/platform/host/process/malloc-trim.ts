/**
 * Returns free pages of glibc's heaps to the kernel. Record buffers are allocated on several threads and freed in
 * bursts by the garbage collector. By itself, glibc only shrinks a heap from its end, so one long-lived allocation
 * keeps all free pages below it resident, and they count against the container's memory limit.
 */
import { lazy } from "../../base/lazy-package-loader.js";
import { setInterval } from "../real-timers.js";
import { withSystemLibrary } from "../libc-loader.js";

/** A trim blocks the thread for a few milliseconds, and the returned pages cost a page fault each when reused. */
const INTERVAL_MS = 30_000;

/** Null without glibc or the optional native package. */
const loadTrim = lazy(() => withSystemLibrary((library) => library.func("int malloc_trim(size_t pad)")));

/** Call it once per process. It does not keep the process alive. */
export function trimMallocHeaps(intervalMs = INTERVAL_MS): void {
  setInterval(() => void loadTrim()?.(0), intervalMs).unref();
}
