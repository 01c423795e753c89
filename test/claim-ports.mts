/**
 * Runs before each test file, and gives its worker a block of ports that no other worker uses, even in another test run
 * on this machine. A worker owns a block by binding the block's first port over UDP, which is released when the process
 * exits. `freePorts` and `freeRow` read the block from the environment, and so do the worker's child processes.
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
    // All consecutive port ranges together span fewer than 1,000 ports, which is the offset of the controller ports in
    // `kontiki dev`.
    const firstOfRows = 21_000 + 50 * block;
    process.env["TEST_KONTIKI_PORTS"] = `${first}-${first + 500}`;
    process.env["TEST_KONTIKI_ROWS"] = `${firstOfRows}-${firstOfRows + 50}`;
    return;
  }
  throw new Error(`all ${BLOCKS} blocks of ports are taken: run fewer workers at once`);
}

if (process.env["TEST_KONTIKI_PORTS"] === undefined) await claimBlock();
