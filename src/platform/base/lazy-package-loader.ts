/**
 * Loads a package when it is first used: a native one costs up to ten milliseconds and megabytes that most nodes never
 * need. Simulated nodes in one process may share it, since a package has no state.
 */
export function lazy<T>(load: () => T): () => T {
  let loaded: { readonly value: T } | null = null;
  return () => (loaded ??= { value: load() }).value;
}
