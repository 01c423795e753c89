/**
 * Phrases that mark a note of the takeover report as a warning. Notes are plain strings in the JSON output, in the
 * stored plan and between nodes, so they cannot carry a severity. Build every warning from one of these phrases.
 */
export const WARNING = {
  notCarriedOver: "not carried over",
  stopZooKeeper: "stop ZooKeeper",
  offsetsMissing: "offsets are missing",
  fromTornWrite: "from a torn write",
  cannotTellWhether: "cannot tell whether",
  fewerReplicasRemain: "fewer replicas remain",
  lackSegment: "lack a segment",
  beforeDiskIsFull: "before the disk is full",
  epochFalls: "the leader epoch falls",
  nodeWillNotStart: "the node will not start",
  tooOldForKafka4: "too old for Kafka 4",
  toKeepBehaviour: "to keep Kafka's behaviour",
} as const;
