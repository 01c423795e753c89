/**
 * DescribeHeld, a Kontiki API for `kontiki groups describe`: a share group's in-flight records in the partitions that
 * one broker leads. It is not listed in ApiVersions, and a broker that does not support it closes the connection.
 */
import { array, defaults, int16, int32, int64, nullable, request, response, string, struct, uuid, type Infer } from "../message.js";

const DESCRIBE_HELD = { key: 31_020, versions: [0, 0], flexibleSince: null } as const;

export const DescribeHeldRequest = request(DESCRIBE_HELD, {
  groupId: string(),
});

export const DescribeHeldResponse = response(DESCRIBE_HELD, {
  throttleTimeMs: int32(),
  errorCode: int16(),
  errorMessage: defaults(null, nullable(string())),
  partitions: array(struct({ // only share partitions in memory; the others have no acquired records
    topic: string(),
    topicId: uuid(),
    partition: int32(),
    startOffset: int64(), // all earlier records are completed
    endOffset: int64(), // no record at or above this offset has been delivered
    lag: int64(), // the number of uncompleted offsets up to the log end
    deliveryLimit: int16(),
    deadLetterObstacle: defaults(null, nullable(string())), // why dead letters currently cannot be written
    ranges: array(struct({ // in offset order, without completed or never delivered records
      firstOffset: int64(),
      lastOffset: int64(),
      state: string(), // "held" (acquired), "waiting" for redelivery, or "archiving" to the dead-letter topic
      deliveryCount: int16(), // the number of failed deliveries, plus one if the records are held
      memberId: string(), // this and the following fields are "" or 0 unless the records are held
      clientId: string(),
      host: string(),
      heldMs: int32(), // the time since the records were acquired, including lock renewals
      lockLeftMs: int32(),
    })),
  })),
});
export type DescribeHeldResponse = Infer<typeof DescribeHeldResponse>;
