/**
 * Reserves a free port without listening on it. It keeps a connection open, because the kernel does not assign a port
 * that has a connection.
 */
import * as net from "node:net";
import type { HostLifetime } from "../process/host-lifetime.js";
import { addressesOf, startListening } from "./listener-bind-addresses.js";
import { networkFault } from "./socket-error-mapping.js";

const LOOPBACK_OF: { readonly [wildcard: string]: string } = { "0.0.0.0": "127.0.0.1", "::": "::1" };

/** Reserves the port until `life` ends, without keeping the process alive. @throws NetworkFault */
export async function reservePort(life: HostLifetime, host: string): Promise<number> {
  const server = net.createServer();
  const keep = (socket: net.Socket) => {
    socket.on("error", () => undefined).unref();
    life.keep(() => void socket.destroy());
  };
  try {
    const { address, port } = await startListening(server, addressesOf(host)[0], 0);
    await new Promise<void>((resolve, reject) => {
      server.on("connection", (socket) => (keep(socket), resolve()));
      keep(net.connect(port, LOOPBACK_OF[address] ?? address).on("error", (error) => reject(networkFault(error))));
    });
    return port;
  } finally {
    server.close();
  }
}
