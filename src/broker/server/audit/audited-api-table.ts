/** Classifies every API for the audit log. An API that is missing here does not compile. */
import type { Eventually } from "../../../platform/base/sync-promise.js";
import { addressText } from "../../../platform/world/host-port-format.js";
import type { BrokerServices } from "../api-handler-dependencies.js";
import type { HandlerResult } from "../reply.js";
import type { RequestContext } from "../request-context.js";
import { resultOf, type Change } from "./audit-trail.js";
import { alterConfigs } from "./config-rules.js";
import * as groups from "./group-rules.js";
import type { AnyApi, RequestOf, ResponseOf, Rule } from "./rule-types.js";
import * as security from "./security-rules.js";
import * as topics from "./topic-rules.js";

/** Why an API has no rule. */
type Exemption =
  | "read"
  | "application" // the ordinary work of producers and consumers
  | "inter-broker"
  | "temporary" // the effect expires by itself
  | "indirect"; // audited as automatic topic creation, or by the table in schemas/api/routes.ts

function single(resource: string, values: Pick<Change, "before" | "after"> = {}) {
  return ({ errorCode }: { readonly errorCode?: number | undefined }) => [
    { resource, ...resultOf(errorCode), ...values },
  ];
}

export const AUDIT_RULES: { readonly [Api in AnyApi]: Rule<Api> | Exemption } = {
  CreateTopics: topics.createTopics,
  DeleteTopics: topics.deleteTopics,
  CreatePartitions: topics.createPartitions,
  DeleteRecords: topics.deleteRecords,
  AlterPartitionReassignments: topics.reassign,
  AlterReplicaLogDirs: topics.moveReplicas,
  ElectLeaders: topics.electLeaders,
  WriteTxnMarkers: topics.writeTxnMarkers,
  GiveUpPartition: topics.giveUpPartition,
  RestoreTier: topics.restoreTier,
  AlterConfigs: alterConfigs("replace"),
  IncrementalAlterConfigs: alterConfigs("incremental"),
  DescribeGroups: groups.noteEmptyGroup,
  OffsetCommit: groups.offsetCommit,
  OffsetDelete: groups.offsetDelete,
  DeleteGroups: groups.deleteGroups,
  LeaveGroup: groups.removeMembers,
  AlterShareGroupOffsets: groups.alterShareOffsets,
  DeleteShareGroupOffsets: groups.deleteShareOffsets,
  DismissGivenUp: groups.dismissGivenUp,
  CreateAcls: security.createAcls,
  DeleteAcls: security.deleteAcls,
  AlterClientQuotas: security.alterQuotas,
  AlterUserScramCredentials: security.alterUsers,
  ImportCredentials: security.importUsers,
  ExportCredentials: () => single("user:*"),
  UnregisterBroker: ({ brokerId }) => single(`broker:${brokerId}`),
  AddRaftVoter: ({ voterId, voterDirectoryId: directory, listeners }) =>
    single(`voter:${voterId}`, { after: { directory, listeners: listeners.map(addressText).join() } }),
  RemoveRaftVoter: ({ voterId, voterDirectoryId: directory }) => single(`voter:${voterId}`, { before: { directory } }),
  ReplaceLogDir: ({ path }) => single(`log-dir:${path}`),

  Produce: "application",
  FindCoordinator: "application",
  JoinGroup: "application",
  Heartbeat: "application",
  SyncGroup: "application",
  SaslHandshake: "application",
  ApiVersions: "application",
  InitProducerId: "application",
  AddPartitionsToTxn: "application",
  AddOffsetsToTxn: "application",
  EndTxn: "application",
  TxnOffsetCommit: "application",
  SaslAuthenticate: "application",
  ConsumerGroupHeartbeat: "application",
  PushTelemetry: "application",
  ShareGroupHeartbeat: "application",
  ShareFetch: "application",
  ShareAcknowledge: "application",
  AppendCopied: "application",
  Metadata: "indirect",
  StreamsGroupHeartbeat: "indirect",
  CallRegistry: "indirect",
  InitializeShareGroupState: "inter-broker",
  WriteShareGroupState: "inter-broker",
  DeleteShareGroupState: "inter-broker",
  FetchForRepair: "inter-broker",
  Fetch: "read",
  ListOffsets: "read",
  OffsetFetch: "read",
  ListGroups: "read",
  OffsetForLeaderEpoch: "read",
  DescribeAcls: "read",
  DescribeConfigs: "read",
  DescribeLogDirs: "read",
  ListPartitionReassignments: "read",
  DescribeClientQuotas: "read",
  DescribeUserScramCredentials: "read",
  DescribeQuorum: "read",
  DescribeCluster: "read",
  DescribeProducers: "read",
  DescribeTransactions: "read",
  ListTransactions: "read",
  ConsumerGroupDescribe: "read",
  GetTelemetrySubscriptions: "read",
  ListConfigResources: "read",
  DescribeTopicPartitions: "read",
  ShareGroupDescribe: "read",
  ReadShareGroupState: "read",
  ReadShareGroupStateSummary: "read",
  StreamsGroupDescribe: "read",
  DescribeShareGroupOffsets: "read",
  DescribeCoordination: "read",
  DescribeMetrics: "read",
  DescribeHeld: "read",
  DescribeEvents: "read",
  DescribeRebalances: "read",
  DescribeActivity: "read",
  DescribeReplication: "read",
  DescribeTier: "read",
  CheckBucket: "temporary",
  TraceSlow: "temporary",
  HoldCommits: "temporary",
};

export type Handle<Api extends AnyApi> = (
  services: BrokerServices,
  request: RequestOf<Api>,
  context: RequestContext,
) => Eventually<HandlerResult<ResponseOf<Api>>>;

/** Returns `handle` itself for an API without a rule. Otherwise changes are logged before the response is sent. */
export function audited<Api extends AnyApi>(api: Api, handle: Handle<Api>): Handle<Api> {
  const rule: Rule<Api> | Exemption = AUDIT_RULES[api];
  if (typeof rule === "string") return handle;
  return (services, request, context) => {
    const changesIn = rule(request, { services, context, image: services.coordination.image });
    if (changesIn === null) return handle(services, request, context);
    const caller = services.audit.callerOf(context);
    return Promise.resolve(handle(services, request, context)).then(async (result) => {
      if (result.body !== null) await services.audit.record(caller, api, changesIn(result.body));
      return result;
    });
  };
}
