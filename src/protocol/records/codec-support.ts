/** What the compression codecs share: their error, and the loading of their packages. */

export class CodecError extends Error {
  override readonly name = "CodecError";
  constructor(
    readonly code: "corrupt" | "too-large" | "unknown",
    detail: string,
    options?: { cause?: unknown },
  ) {
    super(detail, options);
  }
}

/**
 * Loads a package when it is first used: a native one costs up to ten milliseconds and megabytes that most nodes never
 * need. Simulated nodes in one process may share it, since a package has no state.
 */
export function lazy<T>(load: () => T): () => T {
  let loaded: { readonly value: T } | null = null;
  return () => (loaded ??= { value: load() }).value;
}
