/** Control records, such as transaction markers. A control batch holds one, and applications never see it. */
import { ControlRecordTypeSchema, EndTxnMarker } from "../wire/internal/control-records.js";
import { decodeVersioned, encodeVersioned } from "../wire/internal/version-prefix.js";
import { buildBatch } from "./build-batch.js";
import type { RecordView } from "./record-reader.js";

/** Indexed by the type number in the record's key. */
export const CONTROL_TYPES = [
  "abort",
  "commit",
  "leader-change",
  "snapshot-header",
  "snapshot-footer",
  "kraft-version",
  "kraft-voters",
] as const;
export type ControlType = (typeof CONTROL_TYPES)[number];

export interface ControlRecord {
  /** "unknown" for newer types, which readers skip. */
  readonly type: ControlType | "unknown";
  /** The epoch of the coordinator that wrote a transaction marker. Null for other types or a truncated value. */
  readonly coordinatorEpoch: number | null;
}

/** Builds a control batch with a commit or abort marker. */
export function buildMarker(
  end: {
    readonly producerId: bigint;
    readonly producerEpoch: number;
    readonly commit: boolean;
    readonly coordinatorEpoch: number;
  },
  timestamp: number,
): Uint8Array {
  const key = encodeVersioned(ControlRecordTypeSchema, 0, {
    type: CONTROL_TYPES.indexOf(end.commit ? "commit" : "abort"),
  });
  const value = encodeVersioned(EndTxnMarker, 0, { coordinatorEpoch: end.coordinatorEpoch });
  return buildBatch([{ key, value, timestamp }], {
    producer: { id: end.producerId, epoch: end.producerEpoch, sequence: -1 },
    transactional: true,
    control: true,
  });
}

const KEY_BYTES = 4;
const END_BYTES = 6;

/** Higher versions of key and value are read as version 0. */
export function readControlRecord({ key, value }: Pick<RecordView, "key" | "value">): ControlRecord {
  if (key === null || key.length < KEY_BYTES) return { type: "unknown", coordinatorEpoch: null };
  const type = CONTROL_TYPES[decodeVersioned(ControlRecordTypeSchema, key, "read-last").type] ?? "unknown";
  const ends = (type === "abort" || type === "commit") && value !== null && value.length >= END_BYTES;
  return { type, coordinatorEpoch: ends ? decodeVersioned(EndTxnMarker, value, "read-last").coordinatorEpoch : null };
}
