/**
 * The frames of tail replication, by which in-sync followers receive new records from feature level 5 on
 * (docs/internals/architecture.md). They share the follower's Fetch connection, but are not requests and responses: no
 * frame waits for another frame or for a Fetch. A report starts with an unused API key, and a delivery with an unused
 * correlation id.
 *
 * A slot is a number that the follower assigns to one partition in one leader epoch, and never reuses. Offsets are
 * encoded as doubles, which represent them exactly.
 */
import { array, data, float64, int32, int64, records, since, struct, uuid, type Infer, type Input, type Message } from "../message.js";
import { Reader } from "../reader.js";
import { Writer } from "../writer.js";

/** Identifies a report. It occupies the position of a request's API key and version. */
const REPORT = 31_040 << 16;
/** Identifies a delivery. It occupies the position of a response's correlation id. */
const DELIVERY = -31_040;
const MARK_BYTES = 4;

/**
 * The report version from feature level 6 on. It adds a flow control window, and a reported end offset may lag behind
 * the delivered records.
 */
export const WINDOW_VERSION = 1;

/**
 * A follower's progress report. Each entry in `attached` and `synced` requests the records from its `end` offset on.
 */
export const TailReport = data({ versions: [0, WINDOW_VERSION], flexibleSince: null }, {
  detached: array(int32()),
  attached: array(struct({
    slot: int32(),
    replicaId: int32(),
    replicaEpoch: int64(),
    topicId: uuid(),
    partition: int32(),
    leaderEpoch: int32(),
    end: float64(), // the follower's synced end offset
    lastEpoch: int32(), // the leader epoch of the record before `end`
    logStart: float64(),
    maxBytes: int32(),
  })),
  synced: array(struct({ slot: int32(), end: float64() })),
  // Replaces the previous grant (broker/replication/push-window.ts).
  windowBytes: since(WINDOW_VERSION, int32()),
});
export type TailReport = Infer<typeof TailReport>;

/** New records and high watermarks, sent by a leader. */
export const TailDelivery = data({ versions: [0, 0], flexibleSince: null }, {
  partitions: array(struct({ slot: int32(), highWatermark: float64(), records: records() })),
  detached: array(int32()), // slots that fall back to Fetch, which will report the reason
});
export type TailDelivery = Infer<typeof TailDelivery>;

export const encodeReport = (report: Input<typeof TailReport>, version = 0) => encode(REPORT, TailReport, report, version);
export const encodeDelivery = (delivery: Input<typeof TailDelivery>) => encode(DELIVERY, TailDelivery, delivery);

/** @param frame the frame without its length prefix @returns null if it is an ordinary request @throws ProtocolError */
export const decodeReport = (frame: Uint8Array) => decode(REPORT, TailReport, frame, WINDOW_VERSION);
/** Like `decodeReport`. @returns null if the frame is an ordinary response */
export const decodeDelivery = (frame: Uint8Array) => decode(DELIVERY, TailDelivery, frame);

function encode<T, In>(mark: number, message: Message<T, In>, value: In, version = 0): readonly Uint8Array[] {
  const writer = Writer.ofFrame();
  writer.int32(mark + version);
  message.write(writer, value, version);
  return writer.finishFrame();
}

function decode<T, In>(mark: number, message: Message<T, In>, frame: Uint8Array, maxVersion = 0): T | null {
  const reader = new Reader(frame);
  const version = frame.length >= MARK_BYTES ? reader.int32() - mark : -1;
  return version >= 0 && version <= maxVersion ? message.read(reader, version) : null;
}
