/** APIs that need a Raft quorum. As in Apache Kafka, they are not advertised in ZooKeeper mode. */
import { errorFields } from "../../protocol/wire/errors.js";
import { DescribeQuorumRequest } from "../../protocol/wire/messages/55-describe-quorum.js";
import { AddRaftVoterRequest } from "../../protocol/wire/messages/80-add-raft-voter.js";
import { RemoveRaftVoterRequest } from "../../protocol/wire/messages/81-remove-raft-voter.js";

export const QUORUM_APIS: ReadonlySet<number> = new Set([
  DescribeQuorumRequest.key,
  AddRaftVoterRequest.key,
  RemoveRaftVoterRequest.key,
]);

/** The response to a client that calls these APIs in ZooKeeper mode. */
export const NO_QUORUM = errorFields({
  error: "UNSUPPORTED_VERSION",
  message: "this cluster is not coordinated by a Raft quorum",
});
