/** How tools reach a registry: by its URL, or through the cluster's brokers with the cluster's login. */
import type { RegistryCall, RegistryResponse } from "../../protocol/schemas/call.js";

export interface RegistryTransport {
  /** For messages: the URL without its login, or "the cluster's registry". */
  readonly name: string;
  /** @returns null if the cluster has no registry: it is off, or the brokers are older or not Kontiki's */
  call(call: RegistryCall): Promise<RegistryResponse | null>;
}
