/**
 * The subscriptions and assignments in JoinGroup and SyncGroup. Each is prefixed with an int16 version (see
 * version-prefix.ts). Unknown newer versions are read as the latest known version.
 */
import { array, bytes, data, defaults, ignorable, int32, nullable, since, string, struct } from "../message.js";

export const ConsumerProtocolSubscription = data({ versions: [0, 3], flexibleSince: null }, {
  topics: array(string()),
  userData: defaults(null, nullable(bytes())),
  ownedPartitions: ignorable(since(1, array(struct({ // cooperative rebalancing (KIP-429)
    topic: string(),
    partitions: array(int32()),
  })))),
  generationId: ignorable(since(2, defaults(-1, int32()))), // the generation of `ownedPartitions` (KIP-792)
  rackId: ignorable(since(3, defaults(null, nullable(string())))), // KIP-881
});

export const ConsumerProtocolAssignment = data({ versions: [0, 3], flexibleSince: null }, {
  assignedPartitions: array(struct({
    topic: string(),
    partitions: array(int32()),
  })),
  userData: defaults(null, nullable(bytes())),
});
