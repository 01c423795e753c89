import type { OrderFacts } from "../../../src/broker/log/types.js";

/** Facts about a long-standing leader that has rejected nothing, overridden by `changes`. */
export const orderFactsWith = (changes: Partial<OrderFacts>) => (): OrderFacts => ({
  rejected: changes.recentlyRejected ?? null,
  recentlyRejected: null,
  isConnectionReplaced: false,
  isIncomplete: false,
  isNewLeader: false,
  retriesInOrder: true,
  ...changes,
});
