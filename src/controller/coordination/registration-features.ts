/** The part of a broker's registration that controllers of every version store unchanged. */
import type { BrokerState } from "../metadata/image-implementation.js";
import { FEATURE_LEVEL } from "../metadata/records.js";
import type { BrokerRegistration } from "./broker-facing-interface.js";

export function featuresOf({ hasBucket, configured }: BrokerRegistration): BrokerState["features"] {
  return {
    min: 1,
    max: FEATURE_LEVEL,
    acceptsIsr: true,
    ...(hasBucket === true && { hasBucket }),
    ...(configured && { configured }),
  };
}
