/** RemoveRaftVoter, Kafka protocol key 81. Removes a voter from the metadata quorum (KIP-853). */
import { ignorable, int16, int32, nullable, request, response, string, uuid } from "../message.js";

export const RemoveRaftVoterRequest = request({ key: 81, versions: [0, 0], flexibleSince: 0 }, {
  clusterId: nullable(string()), // null: any
  voterId: int32(),
  voterDirectoryId: uuid(),
});

export const RemoveRaftVoterResponse = response({ key: 81, versions: [0, 0], flexibleSince: 0 }, {
  throttleTimeMs: int32(),
  errorCode: int16(),
  errorMessage: ignorable(nullable(string())),
});
