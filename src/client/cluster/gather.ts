/** What `work` finds for each at the same time, in the order of `ones`. */
export async function gather<T, R>(ones: Iterable<T>, work: (one: T) => Promise<readonly R[]>): Promise<readonly R[]> {
  return (await Promise.all(Array.from(ones, work))).flat();
}
