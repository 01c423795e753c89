/** Records that Kafka writes but Kontiki never reads. They extend the codec comparison to more of Kafka's output. */
import { array, data, int16, int32, int64, since, string, struct, uuid } from "../../../src/protocol/wire/message.js";

export const ConsumerGroupPartitionMetadataValue = data(
  { versions: [0, 0], flexibleSince: 0 },
  {
    topics: array(
      struct({
        topicId: uuid(),
        topicName: string(),
        numPartitions: int32(),
        partitionMetadata: array(
          struct({
            partition: int32(),
            racks: array(string()),
          }),
        ),
      }),
    ),
  },
);

export const LeaderChangeMessage = data(
  { versions: [0, 1], flexibleSince: 0 },
  {
    version: int16(),
    leaderId: int32(),
    voters: array(
      struct({
        voterId: int32(),
        voterDirectoryId: since(1, uuid()),
      }),
    ),
    grantingVoters: array(
      struct({
        voterId: int32(),
        voterDirectoryId: since(1, uuid()),
      }),
    ),
  },
);

export const SnapshotHeaderRecord = data(
  { versions: [0, 0], flexibleSince: 0 },
  {
    version: int16(),
    lastContainedLogTimestamp: int64(), // wall-clock time in ms
  },
);

export const SnapshotFooterRecord = data(
  { versions: [0, 0], flexibleSince: 0 },
  {
    version: int16(),
  },
);

export const KRaftVersionRecord = data(
  { versions: [0, 0], flexibleSince: 0 },
  {
    version: int16(),
    kRaftVersion: int16(),
  },
);
