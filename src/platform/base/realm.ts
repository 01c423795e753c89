/**
 * Recognises built-in values by their shape. Jest and Vitest's vm pools run our code in a context of its own, with its own `Error`, `Promise` and
 * so on, while Node makes its values in the main one: there `instanceof` is false for every error of `fs` or `net`.
 */

export function isError(value: unknown): value is Error {
  return value instanceof Error || Object.prototype.toString.call(value) === "[object Error]";
}

/** @param name of a built-in kind of error: "RangeError" */
export function isErrorNamed(value: unknown, name: string): value is Error {
  return isError(value) && value.name === name;
}

export function toError(thrown: unknown): Error {
  return isError(thrown) ? thrown : new Error(String(thrown));
}

export function errorMessage(thrown: unknown): string {
  return isError(thrown) ? thrown.message : String(thrown);
}

/** "ENOENT"; empty if it has none. */
export function errorCode(thrown: unknown): string {
  return isError(thrown) && "code" in thrown ? String(thrown.code) : "";
}

export function isPromise(value: unknown): value is Promise<unknown> {
  return typeof value === "object" && value !== null && "then" in value && typeof value.then === "function";
}

/** For a value that is either bytes or no view at all. */
export function isBytes(value: unknown): value is Uint8Array {
  return ArrayBuffer.isView(value);
}
