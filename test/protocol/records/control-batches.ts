/** Control batches as a transaction coordinator and a KRaft leader write them. */
import { ControlRecordTypeSchema, EndTxnMarker } from "../../../src/protocol/wire/internal/control-records.js";
import { encodeVersioned } from "../../../src/protocol/wire/internal/version-prefix.js";
import { buildBatch } from "../../../src/protocol/records/build-batch.js";
import { CONTROL_TYPES, type ControlType } from "../../../src/protocol/records/control-records.js";

interface ControlOptions {
  readonly timestamp: number;
  readonly baseOffset?: number;
  readonly leaderEpoch?: number;
  readonly producer?: { readonly id: bigint; readonly epoch: number; readonly sequence: number };
  readonly transactional?: boolean;
}

export function controlBatch(type: ControlType, value: Uint8Array, options: ControlOptions): Uint8Array {
  const key = encodeVersioned(ControlRecordTypeSchema, 0, { type: CONTROL_TYPES.indexOf(type) });
  return buildBatch([{ key, value, timestamp: options.timestamp }], { ...options, control: true });
}

/** Ends a producer's transaction in one partition. */
export function endMarker(
  type: "abort" | "commit",
  producer: { readonly id: bigint; readonly epoch: number },
  options: ControlOptions & { readonly coordinatorEpoch: number },
): Uint8Array {
  const { coordinatorEpoch, ...batch } = options;
  return controlBatch(type, encodeVersioned(EndTxnMarker, 0, { coordinatorEpoch }), {
    ...batch,
    producer: { ...producer, sequence: -1 },
    transactional: true,
  });
}
