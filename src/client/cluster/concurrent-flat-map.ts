/** Runs `work` concurrently for all items, and concatenates the results in the order of the items. */
export async function concurrentFlatMap<T, R>(
  items: Iterable<T>,
  work: (item: T) => Promise<readonly R[]>,
): Promise<readonly R[]> {
  return (await Promise.all(Array.from(items, work))).flat();
}
