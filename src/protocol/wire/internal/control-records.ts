/**
 * Control record schemas, each prefixed with an int16 version (see version-prefix.ts). Only transaction markers have
 * their value decoded.
 */
import { data, int16, int32 } from "../message.js";

export const ControlRecordTypeSchema = data({ versions: [0, 0], flexibleSince: null }, {
  type: int16(),
});

export const EndTxnMarker = data({ versions: [0, 0], flexibleSince: null }, {
  coordinatorEpoch: int32(),
});
