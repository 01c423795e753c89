/** The group settings that ShareFetch's `isQueue` selects where the group has no value of its own. */
export const QUEUE_DEFAULTS: ReadonlyMap<string, string> = new Map([
  ["share.auto.offset.reset", "earliest"],
  ["share.isolation.level", "read_committed"],
]);
