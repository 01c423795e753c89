/**
 * AddRaftVoter, Kafka protocol key 80. Makes a controller a voter of the metadata quorum (KIP-853).
 *
 *   v1  the response can be sent before the change is committed (KIP-1186)
 */
import { array, bool, defaults, ignorable, int16, int32, nullable, request, response, since, string, struct, uint16, uuid } from "../message.js";

export const AddRaftVoterRequest = request({ key: 80, versions: [0, 1], flexibleSince: 0 }, {
  clusterId: nullable(string()), // null: any
  timeoutMs: int32(),
  voterId: int32(),
  voterDirectoryId: uuid(),
  listeners: array(struct({
    name: string(),
    host: string(),
    port: uint16(),
  })),
  ackWhenCommitted: since(1, defaults(true, bool())),
});

export const AddRaftVoterResponse = response({ key: 80, versions: [0, 1], flexibleSince: 0 }, {
  throttleTimeMs: int32(),
  errorCode: int16(),
  errorMessage: ignorable(nullable(string())),
});
