/**
 * Recognises built-in values by their shape. Jest and Vitest's vm pools run our code in a separate VM context, with its
 * own `Error`, `Promise` and so on, while Node creates its values in the main context. There `instanceof` is false for
 * every error of `fs` or `net`.
 */

export function isError(value: unknown): value is Error {
  return value instanceof Error || Object.prototype.toString.call(value) === "[object Error]";
}

/** @param name a built-in error name, such as "RangeError" */
export function isErrorNamed(value: unknown, name: string): value is Error {
  return isError(value) && value.name === name;
}

export function toError(thrown: unknown): Error {
  return isError(thrown) ? thrown : new Error(String(thrown));
}

export function errorMessage(thrown: unknown): string {
  return isError(thrown) ? thrown.message : String(thrown);
}

/** The error's code, such as "ENOENT", or an empty string. */
export function errorCode(thrown: unknown): string {
  return isError(thrown) && "code" in thrown ? String(thrown.code) : "";
}

export function isPromise(value: unknown): value is Promise<unknown> {
  return typeof value === "object" && value !== null && "then" in value && typeof value.then === "function";
}

/** Valid only if the value cannot be another kind of ArrayBuffer view. */
export function isBytes(value: unknown): value is Uint8Array {
  return ArrayBuffer.isView(value);
}
