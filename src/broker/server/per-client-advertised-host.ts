/**
 * Chooses the host to advertise to each client if the listener has no advertised address (`kontiki.advertise.dialled`).
 *
 * Kafka's protocol does not say which address a client has dialled. The broker knows the two ends of the connection,
 * and with TLS the server name. Behind a port mapping the outer address and port are unknown to it.
 */
import type { MetadataImage } from "../../controller/metadata/image-interfaces.js";
import type { Connection, Origin } from "../../platform/world/network.js";

export type OriginOf = (connection: Pick<Connection, "local" | "remote">) => Origin;

const HOST_NAME = /^[0-9a-z_]([0-9a-z_.-]{0,252})$/i;

/** @returns null if the registered host should be advertised */
export function dialledHost(
  connection: Pick<Connection, "local" | "remote" | "tls" | "serverName">,
  originOf: OriginOf,
): string | null {
  const { local, tls, serverName = "" } = connection;
  // Any other name may be missing from the certificate.
  if (tls !== undefined) return HOST_NAME.test(serverName) ? serverName : null;
  switch (originOf(connection)) {
    case "host":
      return "localhost";
    case "direct":
      return local.host.includes("%") ? null : local.host; // a link-local zone id is valid only on this machine
    case "unknown":
      return null;
  }
}

/** The connection properties that determine the broker addresses in a response. */
export interface Addressed {
  readonly listener: string;
  /** Undefined if the listener has an advertised address. */
  readonly dialledHost?: () => string | null;
}

/**
 * The broker address to advertise to this client. With several brokers it is always the registered address, because a
 * broker cannot know how the client reaches the others, and inconsistent responses would misdirect the client.
 */
export function asDialled<T extends { readonly host: string }>(image: MetadataImage, to: Addressed, broker: T): T {
  if (to.dialledHost === undefined || broker.host === "" || [...image.brokers()].length !== 1) return broker;
  return { ...broker, host: to.dialledHost() ?? broker.host };
}
