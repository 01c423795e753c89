/** Sends requests to a registry, either by URL or through the cluster's brokers with the cluster's credentials. */
import type { RegistryCall, RegistryResponse } from "../../protocol/schemas/registry-request-types.js";

export interface RegistryTransport {
  /** The name for messages: the URL without credentials, or "the cluster's registry". */
  readonly name: string;
  /** @returns null if the cluster's registry is disabled, or its brokers do not have one */
  call(call: RegistryCall): Promise<RegistryResponse | null>;
}
