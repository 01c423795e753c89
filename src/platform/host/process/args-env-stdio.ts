/** Process access for main and the CLI: arguments, environment, signals, output and exit. */
import * as fs from "node:fs";
import * as os from "node:os";
import * as path from "node:path";
import { inspect } from "node:util";
import { errorCode, errorMessage, isError } from "../../base/cross-realm-type-checks.js";
import { UserError } from "../../base/user-error.js";
import { oneLine, printable } from "../../base/escape-control-characters.js";
import { forPeople } from "../output-injection-guard.js";
import type { LogSink } from "../logging/logger.js";
import { clearTimeout, setTimeout } from "../real-timers.js";

export { onNpmGone, onParentGone, sendToParent } from "./parent-exit-and-ipc.js";
export { onStopSignal, type StopSignal } from "./signals.js";

/** The arguments after the runtime and the script. */
export function commandLine(): readonly string[] {
  return process.argv.slice(2);
}

export function environment(): { readonly [name: string]: string | undefined } {
  return process.env;
}

/** The command that sets a variable for later commands, in a Unix shell or in PowerShell. */
export function exportLine(name: string, value: string, platform: NodeJS.Platform = process.platform): string {
  return platform === "win32" ? `$env:${name} = "${value}"` : `export ${name}=${value}`;
}

/** Time since this process was started. */
export function uptimeMs(): number {
  return process.uptime() * 1000;
}

/** The absolute path of an argument or of a file URL, where a Windows drive has a slash in front. */
export function absolutePath(given: string, rules: typeof path.posix = path): string {
  return rules.resolve(rules.sep === "/" ? given : given.replace(/^\/(?=[a-z]:)/i, ""));
}

/** Expands a leading tilde, in a path that no shell has expanded. */
export function homePath(given: string): string {
  return given.startsWith("~/") ? path.join(os.homedir(), given.slice(2)) : given;
}

/** A file named on the command line; null if there is none. The node's own files belong to the Disk. */
export function readTextFile(file: string): string | null {
  try {
    return fs.readFileSync(file, "utf8");
  } catch (error) {
    if (errorCode(error) === "ENOENT") return null;
    throw error;
  }
}

/** Writes a file for the user, and creates its directory if it is missing. @throws UserError */
export function writeTextFile(file: string, text: string): void {
  toUserFile(file, () => fs.writeFileSync(file, text));
}

/** Throws what `writeTextFile` would throw, without changing the file. Call it before long work. */
export function checkWritable(file: string): void {
  toUserFile(file, () => fs.accessSync(fs.existsSync(file) ? file : path.dirname(file), fs.constants.W_OK));
}

function toUserFile(file: string, write: () => void): void {
  try {
    fs.mkdirSync(path.dirname(file), { recursive: true });
    if (fs.statSync(file, { throwIfNoEntry: false })?.isDirectory() === true) throw new Error("it is a directory");
    write();
  } catch (error) {
    const isBelowFile = ["EEXIST", "ENOTDIR"].includes(errorCode(error) ?? "");
    throw new UserError(`cannot write ${file}: ${isBelowFile ? "its directory is a file" : errorMessage(error)}`);
  }
}

/** Writes lines one by one, because together they may exceed the maximum string length. The directory must exist. */
export function writeTextLines(file: string, lines: Iterable<string>): void {
  const handle = fs.openSync(file, "w");
  try {
    for (const line of lines) fs.appendFileSync(handle, `${line}\n`);
  } finally {
    fs.closeSync(handle);
  }
}

/** How many processes can run at once. */
export function processorCount(): number {
  return os.availableParallelism();
}

/** Control characters other than line breaks and tabs are escaped. */
export function print(text: string): void {
  process.stdout.write(printable(text));
}

/** Resolves when the bytes are written, so that a slow reader slows the writer down. */
export function printBytes(bytes: Uint8Array): Promise<void> {
  return new Promise((resolve) => process.stdout.write(bytes, () => resolve()));
}

/** Like `printBytes`, but fails unless all bytes are written. @throws the system's error */
export async function printFully(bytes: Uint8Array): Promise<void> {
  // Node's stream treats a short write to a file, as on a full disk, as complete.
  if (fs.fstatSync(process.stdout.fd).isFile()) return fs.writeFileSync(process.stdout.fd, bytes);
  // The write callback receives the error.
  if (process.stdout.listenerCount("error") === 0) process.stdout.on("error", () => undefined);
  await new Promise<void>((resolve, reject) =>
    process.stdout.write(bytes, (error) => (error ? reject(error) : resolve())),
  );
}

// The errors from a closed pipe (EOF on Windows), a closed terminal, and subsequent writes.
const READER_GONE = new Set(["EPIPE", "EOF", "EIO", "ERR_STREAM_DESTROYED"]);

export const isReaderGone = (error: unknown): boolean => READER_GONE.has(errorCode(error) ?? "");

/** Called when the reader of our output has ended, such as `head`, or a closed terminal. */
export function onOutputClosed(callback: () => void): void {
  process.stdout.on("error", (error: NodeJS.ErrnoException) => {
    if (!isReaderGone(error)) throw error;
    callback();
  });
}

/** For human-readable text only, because line breaks in names are escaped too. */
export function printError(text: string): void {
  process.stderr.write(forPeople(text));
}

/** Replaces the terminal's current line, and leaves the cursor in it. */
export function overwriteLine(stream: "stdout" | "stderr", text: string): void {
  process[stream].write(`\r\u001b[K${oneLine(text)}`);
}

/** The terminal's width; null if output goes to a file or a pipe. */
export function terminalColumns(): number | null {
  return process.stdout.isTTY ? process.stdout.columns : null;
}

/** Like `terminalColumns`, for standard error, which can be redirected independently. */
export function errorColumns(): number | null {
  return process.stderr.isTTY ? process.stderr.columns : null;
}

/** An uncaught exception or rejection: the state is unknown, and the process must end. */
export function onUncaughtError(callback: (error: Error) => void): void {
  const onThrown = (thrown: unknown) => callback(asError(thrown));
  process.on("uncaughtException", onThrown);
  process.on("unhandledRejection", onThrown);
}

/** Wraps thrown non-Error values, most of which the log would show as `{}`. */
function asError(thrown: unknown): Error {
  if (isError(thrown)) return thrown;
  return new Error(`a non-Error value was thrown: ${inspect(thrown, { showHidden: true, depth: 3 })}`);
}

/** Flushes the log and ends the process. */
export function exit(code: number, log?: LogSink): never {
  log?.flush();
  process.exit(code);
}

/** Sets the exit code for when the process ends by itself. */
export function exitCode(code: number): void {
  process.exitCode = code;
}

/** Calls back unless it is cancelled in time. Does not keep the process alive. */
export function deadline(ms: number, late: () => void): () => void {
  const timer = setTimeout(late, ms);
  timer.unref();
  return () => clearTimeout(timer);
}

/** Sleeps, and keeps the process alive. */
export function pause(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}

/** Resolves a compiled module's path relative to another module's directory. */
export function pathBeside(directory: string, relative: string): string {
  return path.resolve(directory, relative);
}
