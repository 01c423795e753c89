/**
 * Runs before each test file, and gives its worker ports that no other draws, also in another run on this machine.
 * A worker owns a block while it holds the UDP port of the block's first number, which ends with the process.
 * `freePorts` and `freeRow` read the block from the environment, and so do the worker's children.
 */
import { createSocket } from "node:dgram";

const BLOCKS = 19;

function holdUdpPort(port: number): Promise<boolean> {
  const socket = createSocket("udp4").unref();
  return new Promise((resolve) => {
    socket.once("error", () => socket.close(() => resolve(false)));
    socket.bind({ address: "127.0.0.1", port, exclusive: true }, () => resolve(true));
  });
}

async function claimBlock(): Promise<void> {
  for (let i = 0; i < BLOCKS; i++) {
    const block = (process.pid + i) % BLOCKS;
    const first = 10_240 + 500 * block;
    if (!(await holdUdpPort(first))) continue;
    // All rows together span less than the 1,000 ports by which `kontiki dev` puts its controllers higher.
    const firstOfRows = 21_000 + 50 * block;
    process.env["TEST_KONTIKI_PORTS"] = `${first}-${first + 500}`;
    process.env["TEST_KONTIKI_ROWS"] = `${firstOfRows}-${firstOfRows + 50}`;
    return;
  }
  throw new Error(`all ${BLOCKS} blocks of ports are taken: run fewer workers at once`);
}

if (process.env["TEST_KONTIKI_PORTS"] === undefined) await claimBlock();
