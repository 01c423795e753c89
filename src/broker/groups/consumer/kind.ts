/** Groups of the consumer protocol, as the shared parts of the coordinator see them. */
import type { ModernKind } from "../modern/kind.js";
import { replay, type Change } from "./change.js";
import { checkCommit, checkFetch, checkOffsetDelete, checkTransactionalCommit, expiryBase } from "./commit.js";
import { isBlank, newConsumerGroup, stateOf, type ConsumerGroup } from "./group.js";
import { changeOf, recordOf, removalOf } from "./records.js";

export const CONSUMER_KIND: ModernKind<ConsumerGroup, Change> = {
  protocolType: "consumer",
  yieldsToClassic: true,
  offsets: { checkCommit, checkTransactionalCommit, checkFetch, checkOffsetDelete, expiryBase },
  create: newConsumerGroup,
  isBlank,
  stateOf,
  replay,
  recordOf,
  changeOf,
  removalOf,
};
