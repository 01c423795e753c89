import * as net from "node:net";
import { addressesOf, startListening } from "./listener-bind-addresses.js";

/**
 * The range is below the ephemeral ports. Otherwise an outgoing connection could take the port of a node that restarts.
 * TEST_KONTIKI_PORTS ("first-end") narrows it, so that each test worker has its own ports.
 */
const RANGE = "10240-20000";
const TRIES_MAX = 1_000;

/** Ports are tried sequentially from a random start, so that two callers in one process never get the same port. */
let turn = Math.floor(Math.random() * 1_000_000);

/** Distinct ports that are free now. */
export async function freePorts(count: number): Promise<number[]> {
  const [first = 0, end = 0] = (process.env["TEST_KONTIKI_PORTS"] ?? RANGE).split("-").map(Number);
  const held: net.Server[] = [];
  const ports: number[] = [];
  for (let tries = 0; ports.length < count && tries < TRIES_MAX; tries++) {
    const port = first + (turn++ % (end - first));
    const server = await hold("127.0.0.1", port);
    if (server === null) continue;
    held.push(server);
    ports.push(port);
  }
  await release(held);
  if (ports.length < count) throw new Error(`fewer than ${count} ports are free between ${first} and ${end}`);
  return ports;
}

/** Whether a listener with this host could use the port, on all of its addresses. */
export async function isPortFree(host: string, port: number): Promise<boolean> {
  const held = await Promise.all(addressesOf(host).map((address) => hold(address, port)));
  await release(held.filter((server) => server !== null));
  return !held.includes(null);
}

/** Null if the port is taken. */
function hold(address: string, port: number): Promise<net.Server | null> {
  const server = net.createServer();
  return startListening(server, address, port).then(
    () => server,
    () => null,
  );
}

async function release(held: readonly net.Server[]): Promise<void> {
  await Promise.all(held.map((server) => new Promise((resolve) => server.close(resolve))));
}
