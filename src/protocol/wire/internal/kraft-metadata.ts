/** The `__cluster_metadata` records needed for an in-place migration from Kafka. Running nodes never use them. */
import { array, bool, bytes, data, defaults, float64, int16, int32, int64, int8, nullable, since, string, struct, tagged, uint16, uuid } from "../message.js";

const V0 = { versions: [0, 0], flexibleSince: 0 } as const;
/** A list of broker ids, or null if the record leaves the list unchanged. */
const optionalBrokers = () => defaults(null, nullable(array(int32())));

export const RegisterBrokerRecord = data({ versions: [0, 4], flexibleSince: 0 }, {
  brokerId: int32(),
  isMigratingZkBroker: since(2, bool()),
  incarnationId: uuid(),
  brokerEpoch: int64(),
  endPoints: array(struct({ name: string(), host: string(), port: uint16(), securityProtocol: int16() })),
  features: array(struct({ name: string(), minSupportedVersion: int16(), maxSupportedVersion: int16() })),
  rack: nullable(string()),
  fenced: defaults(true, bool()),
  inControlledShutdown: since(1, bool()),
  logDirs: since(3, tagged(0, array(uuid()))),
  cordonedLogDirs: since(4, tagged(1, defaults(null, nullable(array(uuid()))))),
});

export const UnregisterBrokerRecord = data(V0, {
  brokerId: int32(),
  brokerEpoch: int64(),
});

export const TopicRecord = data(V0, {
  name: string(),
  topicId: uuid(),
});

export const RemoveTopicRecord = data(V0, {
  topicId: uuid(),
});

export const PartitionRecord = data({ versions: [0, 2], flexibleSince: 0 }, {
  partitionId: defaults(-1, int32()),
  topicId: uuid(),
  replicas: array(int32()),
  isr: array(int32()),
  removingReplicas: array(int32()),
  addingReplicas: array(int32()),
  leader: defaults(-1, int32()),
  leaderRecoveryState: tagged(0, int8()),
  leaderEpoch: defaults(-1, int32()),
  partitionEpoch: defaults(-1, int32()),
  directories: since(1, array(uuid())),
  eligibleLeaderReplicas: since(2, tagged(1, optionalBrokers())),
  lastKnownElr: since(2, tagged(2, optionalBrokers())),
});

export const PartitionChangeRecord = data({ versions: [0, 2], flexibleSince: 0 }, {
  partitionId: defaults(-1, int32()),
  topicId: uuid(),
  isr: tagged(0, optionalBrokers()),
  leader: tagged(1, defaults(-2, int32())), // -1: none; -2: unchanged
  replicas: tagged(2, optionalBrokers()),
  removingReplicas: tagged(3, optionalBrokers()),
  addingReplicas: tagged(4, optionalBrokers()),
  leaderRecoveryState: tagged(5, defaults(-1, int8())),
  directories: since(1, tagged(8, defaults(null, nullable(array(uuid()))))),
  eligibleLeaderReplicas: since(2, tagged(6, optionalBrokers())),
  lastKnownElr: since(2, tagged(7, optionalBrokers())),
});

export const ClearElrRecord = data(V0, {
  topicName: string(), // empty: all topics
});

export const ConfigRecord = data(V0, {
  resourceType: int8(),
  resourceName: string(),
  name: string(),
  value: nullable(string()), // null deletes the setting
});

export const UserScramCredentialRecord = data(V0, {
  name: string(),
  mechanism: int8(),
  salt: bytes(),
  storedKey: bytes(),
  serverKey: bytes(),
  iterations: int32(),
});

export const RemoveUserScramCredentialRecord = data(V0, {
  name: string(),
  mechanism: int8(),
});

export const AccessControlEntryRecord = data(V0, {
  id: uuid(),
  resourceType: int8(),
  resourceName: string(),
  patternType: int8(),
  principal: string(),
  host: string(),
  operation: int8(),
  permissionType: int8(),
});

export const RemoveAccessControlEntryRecord = data(V0, {
  id: uuid(),
});

export const ClientQuotaRecord = data(V0, {
  entity: array(struct({ entityType: string(), entityName: nullable(string()) })),
  key: string(),
  value: float64(),
  remove: bool(),
});

export const DelegationTokenRecord = data(V0, {
  owner: string(),
  requester: string(),
  renewers: array(string()),
  issueTimestamp: int64(),
  maxTimestamp: int64(),
  expirationTimestamp: int64(),
  tokenId: string(),
});

export const RemoveDelegationTokenRecord = data(V0, {
  tokenId: string(),
});

export const FeatureLevelRecord = data(V0, {
  name: string(),
  featureLevel: int16(), // 0 removes the feature
});

export const ProducerIdsRecord = data(V0, {
  brokerId: int32(),
  brokerEpoch: defaults(-1n, int64()),
  nextProducerId: int64(),
});

export const ZkMigrationStateRecord = data(V0, {
  zkMigrationState: int8(),
});

/** A control record of the quorum (KIP-853). It begins with its own version. */
export const VotersRecord = data(V0, {
  version: int16(),
  voters: array(struct({
    voterId: int32(),
    voterDirectoryId: uuid(),
    endpoints: array(struct({ name: string(), host: string(), port: uint16() })),
    kRaftVersionFeature: struct({ minSupportedVersion: int16(), maxSupportedVersion: int16() }),
  })),
});
