/**
 * The lag of a consumer group in one partition, for commands, metrics, the console and the test kit. A group's lag is
 * the sum over all partitions that are assigned to a member or have a committed offset.
 *
 * Brokers do not know a consumer's auto.offset.reset. If the group has no offset, or retention has passed it, every
 * stored record therefore counts: an upper bound cannot hide a backlog.
 *
 * @param committed null or negative if the group has no offset. It exceeds the end if the topic was recreated
 */
export function consumerLag(committed: number | null, log: { readonly start: number; readonly end: number }): number {
  return Math.max(0, log.end - Math.max(committed ?? log.start, log.start));
}
