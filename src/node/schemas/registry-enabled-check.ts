/** The only module in this directory that a node loads while the registry is disabled. */
import type { BrokerConfig } from "../config.js";

export const SCHEMAS_LISTENER = "kontiki.schemas.listener";
/** Confluent's default port, which clients and their examples expect. */
export const REGISTRY_PORT = 8081;

export function hasRegistry({ settings, listeners }: Pick<BrokerConfig, "settings" | "listeners">): boolean {
  return (settings.text(SCHEMAS_LISTENER) ?? "") !== "" && listeners.length > 0;
}
