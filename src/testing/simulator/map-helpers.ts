/** Map helpers for lazily created values and counters. */
interface MapOf<K, V> {
  get(key: K): V | undefined;
  set(key: K, value: V): unknown;
}

export function getOrInsert<K, V>(map: MapOf<K, V>, key: K, make: () => NoInfer<V>): V {
  let value = map.get(key);
  if (value === undefined) map.set(key, (value = make()));
  return value;
}

/** @returns the new count */
export function count<K>(counts: MapOf<K, number>, key: K, by = 1): number {
  const next = (counts.get(key) ?? 0) + by;
  counts.set(key, next);
  return next;
}
