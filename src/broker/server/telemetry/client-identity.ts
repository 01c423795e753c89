import type { Uuid } from "../../../platform/base/ids.js";
import type { RequestContext } from "../request-context.js";
import type { ClientIdentity } from "./subscriptions.js";

export function identityOf(id: Uuid, { clientId, connection }: RequestContext): ClientIdentity {
  return {
    client_id: clientId ?? "",
    client_instance_id: id,
    client_software_name: connection.softwareName || "unknown",
    client_software_version: connection.softwareVersion || "unknown",
    client_source_address: connection.remoteHost,
    client_source_port: String(connection.remotePort ?? ""),
  };
}
