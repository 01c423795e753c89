/** Records of control batches, after their version (int16, see prefix.ts). Of the values only that of an end marker is read. */
import { data, int16, int32 } from "../schema.js";

export const ControlRecordTypeSchema = data({ versions: [0, 0], flexibleSince: null }, {
  type: int16(),
});

export const EndTxnMarker = data({ versions: [0, 0], flexibleSince: null }, {
  coordinatorEpoch: int32(),
});
