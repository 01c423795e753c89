/**
 * Maps a listener's host to bind addresses. An empty host means all interfaces, dual-stack if IPv6 is available.
 * `localhost` means both loopback addresses on the same port, since clients may use either. Any other host is a local
 * address or name.
 */
import type * as net from "node:net";
import * as os from "node:os";
import { NetworkFault } from "../../world/network.js";
import { networkFault } from "./socket-error-mapping.js";

/** How many free ports are tried until one is free on both addresses. */
const TRIES = 20;
/** Linux's default maximum, `net.core.somaxconn`. Beyond the backlog, clients retransmit their SYN for seconds. */
const BACKLOG = 4096;

interface Opened {
  readonly port: number;
  close(): unknown;
}

export function addressesOf(host: string, own: readonly string[] = ownAddresses()): readonly [string, ...string[]] {
  if (host === "") return own.some((address) => address.includes(":")) ? ["::"] : ["0.0.0.0"];
  if (host.toLowerCase() === "localhost") return own.includes("::1") ? ["127.0.0.1", "::1"] : ["127.0.0.1"];
  return [host];
}

/** Listens on all of the host's addresses, or on none. @throws the error of `open` */
export async function listenAt<T extends Opened>(
  at: { readonly host: string; readonly port: number },
  open: (host: string, port: number) => Promise<T>,
): Promise<readonly [T, ...T[]]> {
  const [host, ...others] = addressesOf(at.host);
  for (let tries = 1; ; tries++) {
    const first = await open(host, at.port);
    const opened: [T, ...T[]] = [first];
    try {
      for (const other of others) opened.push(await open(other, first.port));
      return opened;
    } catch (error) {
      for (const one of opened) await one.close();
      const again = at.port === 0 && tries < TRIES && error instanceof NetworkFault && error.code === "address-in-use";
      if (!again) throw error;
    }
  }
}

/** @throws NetworkFault "address-in-use", "failed" */
export function startListening(server: net.Server, host: string, port: number): Promise<net.AddressInfo> {
  return new Promise((resolve, reject) => {
    server.once("error", (error) => reject(networkFault(error)));
    server.listen({ host, port, backlog: BACKLOG }, () => {
      server.removeAllListeners("error");
      server.on("error", () => undefined); // a failed accept does not affect the listener
      resolve(server.address() as net.AddressInfo); // always an AddressInfo for TCP
    });
  });
}

/** A dual-stack listener sees IPv4 peers as ::ffff:a.b.c.d. */
export function plainHost(address: string | undefined): string {
  return (address ?? "").replace(/^::ffff:(?=\d+\.)/i, "");
}

export function ownAddresses(): readonly string[] {
  return Object.values(os.networkInterfaces()).flatMap((one) => (one ?? []).map(({ address }) => address));
}
