/** What `work` finds for each at the same time, in the order of `ones`. */
export async function gather<T, R>(
  items: Iterable<T>,
  work: (item: T) => Promise<readonly R[]>,
): Promise<readonly R[]> {
  return (await Promise.all(Array.from(items, work))).flat();
}
