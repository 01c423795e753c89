/** Access to the C library on 64-bit Linux through an optional native package, for system calls that Node lacks. */
import { fsyncSync } from "node:fs";
import { isMainThread } from "node:worker_threads";
import { errorCode } from "../base/cross-realm-type-checks.js";
import { realProcess } from "./real-timers.js";

export type Library = ReturnType<typeof import("koffi").load>;

/**
 * @param declare binds the required functions
 * @param file a shared library, in place of the symbols that the process has already
 * @returns null on other systems, and without the package
 */
export function withSystemLibrary<T>(declare: (library: Library) => T, file: string | null = null): T | null {
  if (process.platform !== "linux" || !process.arch.endsWith("64")) return null;
  try {
    const koffi = require("koffi") as typeof import("koffi");
    preventDeadlockAtExit();
    return declare(koffi.load(file));
  } catch {
    return null; // not installed for this platform
  }
}

/** Kept on the process, because Jest loads this module once per test file. */
const EXIT_GUARDED = Symbol.for("kontiki.exitGuarded");

/**
 * A static destructor of koffi syncs standard error, and deadlocks if that fails. A node that logs to its failed disk
 * would never exit, so its supervisor would never restart it. Call this on the main thread if a worker may load koffi.
 */
export function preventDeadlockAtExit(): void {
  if (EXIT_GUARDED in realProcess || !isMainThread) return;
  Object.defineProperty(realProcess, EXIT_GUARDED, { value: true });
  realProcess.on("exit", (code) => {
    try {
      fsyncSync(2);
    } catch (error) {
      if (errorCode(error) === "EINVAL") return; // a pipe or a terminal
      withSystemLibrary((library) => void library.func("void _exit(int status)")(code));
    }
  });
}
