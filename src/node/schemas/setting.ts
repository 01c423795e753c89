/** All that a node loads of this folder while the registry is off. */
import type { BrokerConfig } from "../config.js";

export const SCHEMAS_LISTENER = "kontiki.schemas.listener";
/** Confluent's, which clients and their examples expect. */
export const REGISTRY_PORT = 8081;

export function hasRegistry({ settings, listeners }: Pick<BrokerConfig, "settings" | "listeners">): boolean {
  return (settings.text(SCHEMAS_LISTENER) ?? "") !== "" && listeners.length > 0;
}
