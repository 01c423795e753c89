/**
 * Delays a request briefly while this broker is becoming its coordinator. FindCoordinator responds from the metadata,
 * before the log is open and loaded. Some clients do not retry errors in that window. After the delay, the handler
 * responds as for any coordinator that is loading.
 */
import type { ApiName, Messages, OwnApiName } from "../../protocol/wire/supported-apis.js";
import type { Infer } from "../../protocol/wire/message.js";
import type { BrokerServices } from "./api-handler-dependencies.js";
import type { RequestContext } from "./request-context.js";

/** @returns null if the request can be handled now */
type Wait<Request> = (services: BrokerServices, request: Request) => Promise<void> | null;

/** By API: what a request waits for before its handler runs. */
export type Waits = {
  readonly [Name in ApiName | OwnApiName]?: (
    services: BrokerServices,
    request: Infer<Messages<Name>["request"]>,
    context: RequestContext,
  ) => Promise<unknown> | null;
};

const groups: Wait<{ readonly groupIds: readonly string[] }> = (services, { groupIds }) =>
  services.groups.whenLoaded(groupIds, services.nodeId);
const group: Wait<{ readonly groupId: string }> = (services, { groupId }) => groups(services, { groupIds: [groupId] });
const groupList: Wait<{ readonly groups: readonly { readonly groupId: string }[] }> = (services, request) =>
  groups(services, { groupIds: request.groups.map(({ groupId }) => groupId) });
const transactions: Wait<{ readonly transactionalIds: readonly string[] }> = (services, { transactionalIds }) =>
  services.transactions.whenLoaded(transactionalIds, services.nodeId);

/** The APIs that a client may send first to a coordinator. */
export const COORDINATOR_WAITS: Waits = {
  JoinGroup: group,
  SyncGroup: group,
  LeaveGroup: group,
  OffsetCommit: group,
  OffsetDelete: group,
  TxnOffsetCommit: group,
  ConsumerGroupHeartbeat: group,
  ShareGroupHeartbeat: group,
  StreamsGroupHeartbeat: group,
  AlterShareGroupOffsets: group,
  DeleteShareGroupOffsets: group,
  ConsumerGroupDescribe: groups,
  ShareGroupDescribe: groups,
  StreamsGroupDescribe: groups,
  DescribeShareGroupOffsets: groupList,
  OffsetFetch: (services, request) => (request.groups.length > 0 ? groupList : group)(services, request),
  DescribeGroups: (services, request) => groups(services, { groupIds: request.groups }),
  DeleteGroups: (services, request) => groups(services, { groupIds: request.groupsNames }),
  DescribeTransactions: transactions,
  InitProducerId: (services, { transactionalId }) =>
    transactionalId === null ? null : transactions(services, { transactionalIds: [transactionalId] }),
};
