/** Kafka's range assignment: contiguous ranges as even as possible, the first ones longer by one. The items are sorted first, so that every member computes the same. */
export function rangesOf(partitions: readonly number[], members: number): readonly (readonly number[])[] {
  const sorted = [...partitions].sort((a, b) => a - b);
  const [each, rest] = [Math.floor(sorted.length / members), sorted.length % members];
  const start = (member: number): number => member * each + Math.min(member, rest);
  return Array.from({ length: members }, (_, i) => sorted.slice(start(i), start(i + 1)));
}
