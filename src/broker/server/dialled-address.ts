/**
 * The host that a listener without an advertised address tells each client (`kontiki.advertise.dialled`).
 *
 * Kafka's protocol does not say which address a client has dialled. The broker knows the two ends of the connection, and with TLS the server name. Behind
 * a port mapping the outer address and port are unknown to it.
 */
import type { MetadataImage } from "../../controller/metadata/image.js";
import type { Connection, Origin } from "../../platform/world/network.js";

export type OriginOf = (connection: Pick<Connection, "local" | "remote">) => Origin;

const HOST_NAME = /^[0-9a-z_]([0-9a-z_.-]{0,252})$/i;

/** @returns null where the registered host is the best answer */
export function dialledHost(
  connection: Pick<Connection, "local" | "remote" | "tls" | "serverName">,
  originOf: OriginOf,
): string | null {
  const { local, tls, serverName = "" } = connection;
  if (tls !== undefined) return HOST_NAME.test(serverName) ? serverName : null; // any other name may be missing from the certificate
  switch (originOf(connection)) {
    case "host":
      return "localhost";
    case "direct":
      return local.host.includes("%") ? null : local.host; // the zone of a link-local address is this machine's
    case "unknown":
      return null;
  }
}

/** What a response needs to know of its connection. */
export interface Addressed {
  readonly listener: string;
  /** Left out on a listener with an advertised address. */
  readonly dialledHost?: () => string | null;
}

/**
 * A broker's address as that client gets it. With several brokers it is always the registered one: a broker cannot know how the client reaches the others, and
 * answers that differ between brokers would send it to the wrong one.
 */
export function asDialled<T extends { readonly host: string }>(image: MetadataImage, to: Addressed, broker: T): T {
  if (to.dialledHost === undefined || broker.host === "" || [...image.brokers()].length !== 1) return broker;
  return { ...broker, host: to.dialledHost() ?? broker.host };
}
