/**
 * The frames by which followers that are in sync pull records, from feature level 5 on (docs/internals/architecture.md). They share the connection of the follower's Fetch, but are
 * no requests and responses: neither waits for the other, or for a Fetch. A report begins with a key that no API has, and a delivery with a correlation id that no request has.
 *
 * A slot is a number that the follower gives to one partition in one leader epoch, and never again. Offsets are doubles, which hold them exactly.
 */
import { array, data, float64, int32, int64, records, since, struct, uuid, type Infer, type Input, type Message } from "../schema.js";
import { Reader } from "../reader.js";
import { Writer } from "../writer.js";

/** Where a request has its key and version. */
const REPORT = 31_040 << 16;
/** Where a response has its correlation id. */
const DELIVERY = -31_040;
const MARK_BYTES = 4;

/** The version of the report from feature level 6 on. It has a window, and an end may lie below what was delivered. */
export const WINDOW_VERSION = 1;

/** From a follower. Each entry of `attached` and `synced` asks for the records from there on. */
export const TailReport = data({ versions: [0, WINDOW_VERSION], flexibleSince: null }, {
  detached: array(int32()),
  attached: array(struct({
    slot: int32(),
    replicaId: int32(),
    replicaEpoch: int64(),
    topicId: uuid(),
    partition: int32(),
    leaderEpoch: int32(),
    end: float64(), // synced
    lastEpoch: int32(), // of the record before it
    logStart: float64(),
    maxBytes: int32(),
  })),
  synced: array(struct({ slot: int32(), end: float64() })),
  windowBytes: since(WINDOW_VERSION, int32()), // replaces the previous grant (broker/replication/tail-window.ts)
});
export type TailReport = Infer<typeof TailReport>;

/** From a leader. */
export const TailDelivery = data({ versions: [0, 0], flexibleSince: null }, {
  partitions: array(struct({ slot: int32(), highWatermark: float64(), records: records() })),
  detached: array(int32()), // a Fetch will tell why
});
export type TailDelivery = Infer<typeof TailDelivery>;

export const encodeReport = (report: Input<typeof TailReport>, version = 0) => encode(REPORT, TailReport, report, version);
export const encodeDelivery = (delivery: Input<typeof TailDelivery>) => encode(DELIVERY, TailDelivery, delivery);

/** @param frame without its length. @returns null for a request. @throws ProtocolError */
export const decodeReport = (frame: Uint8Array) => decode(REPORT, TailReport, frame, WINDOW_VERSION);
/** The same. @returns null for a response */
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
