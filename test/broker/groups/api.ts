/**
 * Calls the group APIs as a connection does: each request is encoded and decoded in its version and passes through its
 * handler in `broker/api/`. The response must also encode in that version. Calls return the handler's response object.
 */
import { offsetCommit } from "../../../src/broker/server/api/08-offset-commit.js";
import { offsetFetch } from "../../../src/broker/server/api/09-offset-fetch.js";
import { findCoordinator } from "../../../src/broker/server/api/10-find-coordinator.js";
import { joinGroup } from "../../../src/broker/server/api/11-join-group.js";
import { heartbeat } from "../../../src/broker/server/api/12-heartbeat.js";
import { leaveGroup } from "../../../src/broker/server/api/13-leave-group.js";
import { syncGroup } from "../../../src/broker/server/api/14-sync-group.js";
import { txnOffsetCommit } from "../../../src/broker/server/api/28-txn-offset-commit.js";
import { describeGroups } from "../../../src/broker/server/api/15-describe-groups.js";
import { listGroups } from "../../../src/broker/server/api/16-list-groups.js";
import { deleteGroups } from "../../../src/broker/server/api/42-delete-groups.js";
import { offsetDelete } from "../../../src/broker/server/api/47-offset-delete.js";
import { consumerGroupHeartbeat } from "../../../src/broker/server/api/68-consumer-group-heartbeat.js";
import { consumerGroupDescribe } from "../../../src/broker/server/api/69-consumer-group-describe.js";
import { shareGroupHeartbeat } from "../../../src/broker/server/api/76-share-group-heartbeat.js";
import { shareGroupDescribe } from "../../../src/broker/server/api/77-share-group-describe.js";
import { describeShareGroupOffsets } from "../../../src/broker/server/api/90-describe-share-group-offsets.js";
import { alterShareGroupOffsets } from "../../../src/broker/server/api/91-alter-share-group-offsets.js";
import { deleteShareGroupOffsets } from "../../../src/broker/server/api/92-delete-share-group-offsets.js";
import { ALLOW_ALL, type Authorizer } from "../../../src/broker/server/authorizer.js";
import type { Handler } from "../../../src/broker/server/api-handler-wrapper.js";
import type { RequestContext } from "../../../src/broker/server/request-context.js";
import type { BrokerServices } from "../../../src/broker/server/api-handler-dependencies.js";
import { OffsetCommitRequest, OffsetCommitResponse } from "../../../src/protocol/wire/messages/08-offset-commit.js";
import { OffsetFetchRequest, OffsetFetchResponse } from "../../../src/protocol/wire/messages/09-offset-fetch.js";
import {
  FindCoordinatorRequest,
  FindCoordinatorResponse,
} from "../../../src/protocol/wire/messages/10-find-coordinator.js";
import { JoinGroupRequest, JoinGroupResponse } from "../../../src/protocol/wire/messages/11-join-group.js";
import { HeartbeatRequest, HeartbeatResponse } from "../../../src/protocol/wire/messages/12-heartbeat.js";
import { LeaveGroupRequest, LeaveGroupResponse } from "../../../src/protocol/wire/messages/13-leave-group.js";
import { SyncGroupRequest, SyncGroupResponse } from "../../../src/protocol/wire/messages/14-sync-group.js";
import {
  DescribeGroupsRequest,
  DescribeGroupsResponse,
} from "../../../src/protocol/wire/messages/15-describe-groups.js";
import { ListGroupsRequest, ListGroupsResponse } from "../../../src/protocol/wire/messages/16-list-groups.js";
import {
  TxnOffsetCommitRequest,
  TxnOffsetCommitResponse,
} from "../../../src/protocol/wire/messages/28-txn-offset-commit.js";
import { DeleteGroupsRequest, DeleteGroupsResponse } from "../../../src/protocol/wire/messages/42-delete-groups.js";
import { OffsetDeleteRequest, OffsetDeleteResponse } from "../../../src/protocol/wire/messages/47-offset-delete.js";
import {
  ConsumerGroupHeartbeatRequest,
  ConsumerGroupHeartbeatResponse,
} from "../../../src/protocol/wire/messages/68-consumer-group-heartbeat.js";
import {
  ConsumerGroupDescribeRequest,
  ConsumerGroupDescribeResponse,
} from "../../../src/protocol/wire/messages/69-consumer-group-describe.js";
import {
  ShareGroupHeartbeatRequest,
  ShareGroupHeartbeatResponse,
} from "../../../src/protocol/wire/messages/76-share-group-heartbeat.js";
import {
  ShareGroupDescribeRequest,
  ShareGroupDescribeResponse,
} from "../../../src/protocol/wire/messages/77-share-group-describe.js";
import {
  DescribeShareGroupOffsetsRequest,
  DescribeShareGroupOffsetsResponse,
} from "../../../src/protocol/wire/messages/90-describe-share-group-offsets.js";
import {
  AlterShareGroupOffsetsRequest,
  AlterShareGroupOffsetsResponse,
} from "../../../src/protocol/wire/messages/91-alter-share-group-offsets.js";
import {
  DeleteShareGroupOffsetsRequest,
  DeleteShareGroupOffsetsResponse,
} from "../../../src/protocol/wire/messages/92-delete-share-group-offsets.js";
import type { Message } from "../../../src/protocol/wire/message.js";
import { expectKnownErrors } from "../server/error-table.js";
import { NO_AUDIT, requestContext } from "../server/request-context.js";

export interface Asking {
  readonly version: number;
  readonly listener?: string;
  /** The id of the connection that carries the request. */
  readonly connection?: number;
  readonly clientId?: string;
}

export class GroupApi {
  authorizer: Authorizer = ALLOW_ALL;

  /** @param services called for each request, because coordinators are replaced */
  constructor(readonly services: () => Pick<BrokerServices, "groups" | "coordination" | "world">) {}

  readonly offsetCommit = this.#api(offsetCommit, OffsetCommitRequest, OffsetCommitResponse);
  readonly offsetFetch = this.#api(offsetFetch, OffsetFetchRequest, OffsetFetchResponse);
  readonly findCoordinator = this.#api(findCoordinator, FindCoordinatorRequest, FindCoordinatorResponse);
  readonly joinGroup = this.#api(joinGroup, JoinGroupRequest, JoinGroupResponse);
  readonly heartbeat = this.#api(heartbeat, HeartbeatRequest, HeartbeatResponse);
  readonly leaveGroup = this.#api(leaveGroup, LeaveGroupRequest, LeaveGroupResponse);
  readonly syncGroup = this.#api(syncGroup, SyncGroupRequest, SyncGroupResponse);
  readonly describeGroups = this.#api(describeGroups, DescribeGroupsRequest, DescribeGroupsResponse);
  readonly listGroups = this.#api(listGroups, ListGroupsRequest, ListGroupsResponse);
  readonly deleteGroups = this.#api(deleteGroups, DeleteGroupsRequest, DeleteGroupsResponse);
  readonly txnOffsetCommit = this.#api(txnOffsetCommit, TxnOffsetCommitRequest, TxnOffsetCommitResponse);
  readonly offsetDelete = this.#api(offsetDelete, OffsetDeleteRequest, OffsetDeleteResponse);
  readonly consumerGroupHeartbeat = this.#api(
    consumerGroupHeartbeat,
    ConsumerGroupHeartbeatRequest,
    ConsumerGroupHeartbeatResponse,
  );
  readonly consumerGroupDescribe = this.#api(
    consumerGroupDescribe,
    ConsumerGroupDescribeRequest,
    ConsumerGroupDescribeResponse,
  );
  readonly shareGroupHeartbeat = this.#api(
    shareGroupHeartbeat,
    ShareGroupHeartbeatRequest,
    ShareGroupHeartbeatResponse,
  );
  readonly shareGroupDescribe = this.#api(shareGroupDescribe, ShareGroupDescribeRequest, ShareGroupDescribeResponse);
  readonly describeShareGroupOffsets = this.#api(
    describeShareGroupOffsets,
    DescribeShareGroupOffsetsRequest,
    DescribeShareGroupOffsetsResponse,
  );
  readonly alterShareGroupOffsets = this.#api(
    alterShareGroupOffsets,
    AlterShareGroupOffsetsRequest,
    AlterShareGroupOffsetsResponse,
  );
  readonly deleteShareGroupOffsets = this.#api(
    deleteShareGroupOffsets,
    DeleteShareGroupOffsetsRequest,
    DeleteShareGroupOffsetsResponse,
  );

  #api<Q, QIn, R, In>(handler: Handler, request: Message<Q, QIn>, _response: Message<R, In>) {
    return async (body: QIn, asking: Asking): Promise<In> => {
      const bytes = request.toBytes(body, asking.version);
      // the handlers use no other service
      const services = { ...this.services(), audit: NO_AUDIT } as unknown as BrokerServices;
      const context = this.#context(asking);
      const answer = await handler.handle(services, bytes, context);
      bytes.fill(0xee); // handlers must not retain the request buffer
      handler.reply(answer, context, 1);
      expectKnownErrors(request.key, asking.version, answer.body);
      return answer.body as In; // the handler's own response type, which its interface hides
    };
  }

  #context({ version, listener = "PLAINTEXT", connection = 1, clientId = "client" }: Asking): RequestContext {
    return requestContext({ authorizer: this.authorizer, version, clientId }, { listener, number: connection });
  }
}
