/**
 * DescribeHeld, an API of Kontiki for `kontiki groups describe`: the in-flight records of a share group, in the partitions that one broker leads. It is not listed in
 * ApiVersions, and a broker that does not know it closes the connection.
 */
import { array, defaults, int16, int32, int64, nullable, request, response, string, struct, uuid, type Infer } from "../schema.js";

const DESCRIBE_HELD = { key: 31_020, versions: [0, 0], flexibleSince: null } as const;

export const DescribeHeldRequest = request(DESCRIBE_HELD, {
  groupId: string(),
});

export const DescribeHeldResponse = response(DESCRIBE_HELD, {
  throttleTimeMs: int32(),
  errorCode: int16(),
  errorMessage: defaults(null, nullable(string())),
  partitions: array(struct({ // those that are in memory: in one that is left out nothing is held
    topic: string(),
    topicId: uuid(),
    partition: int32(),
    startOffset: int64(), // everything below is done
    endOffset: int64(), // nothing from here on was delivered
    lag: int64(), // offsets up to the end of the log that are not done
    deliveryLimit: int16(),
    deadLetterObstacle: defaults(null, nullable(string())), // why the letters of archiving records cannot be written now
    ranges: array(struct({ // ascending; what is done or was never delivered is left out
      firstOffset: int64(),
      lastOffset: int64(),
      state: string(), // held; waiting: to be delivered again; archiving: its dead letter is being written
      deliveryCount: int16(), // a held record has failed once less than that, any other that often
      memberId: string(), // the fields from here on: "" or 0 unless it is held
      clientId: string(),
      host: string(),
      heldMs: int32(), // since it was acquired, renewals included
      lockLeftMs: int32(),
    })),
  })),
});
export type DescribeHeldResponse = Infer<typeof DescribeHeldResponse>;
