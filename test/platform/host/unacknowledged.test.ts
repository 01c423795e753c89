/** Upload progress relies on fields that Node does not document, so it is tested on real sockets. */
import { once } from "node:events";
import * as net from "node:net";
import * as tls from "node:tls";
import { expect, onTestFinished, test, vi } from "vitest";
import { unacknowledgedBytes } from "../../../src/platform/host/network/unacknowledged-tcp-bytes.js";
import { Authority } from "../../protocol/security/certificates.js";

/** More than the kernel buffers on both sides. */
const BYTES = 64 * 2 ** 20;
const WAIT = { timeout: 30_000 };

/** Windows reports no progress within a write. */
const testEach = test.skipIf(process.platform === "win32").each(["TCP", "TLS"]);

testEach("unacknowledged bytes fall during a single large write over %s", async (protocol) => {
  const authority = Authority.create();
  const { key, chain: cert } = authority.issue();
  let [received, wanted] = [0, 1];
  let peer: net.Socket | undefined;
  const read = (socket: net.Socket) => {
    peer = socket
      .on("error", () => undefined)
      .on("data", ({ length }) => (received += length) >= wanted && socket.pause());
  };
  const server = protocol === "TLS" ? tls.createServer({ key, cert }, read) : net.createServer(read);
  await once(server.listen(0, "127.0.0.1"), "listening");
  const plain = net.connect((server.address() as net.AddressInfo).port, "127.0.0.1");
  await once(plain, "connect");
  const socket =
    protocol === "TLS"
      ? tls.connect({ socket: plain, ca: authority.certificate, checkServerIdentity: () => undefined })
      : plain;
  onTestFinished(() => void (socket.destroy(), peer?.destroy(), server.close()));

  socket.write(Buffer.alloc(BYTES));
  await vi.waitFor(() => expect(received).toBeGreaterThan(0), WAIT);
  expect(unacknowledgedBytes(socket)).toBeGreaterThan(BYTES * 0.8);
  wanted = BYTES / 4;
  peer?.resume();
  await vi.waitFor(() => expect(unacknowledgedBytes(socket)).toBeLessThan(BYTES * 0.8), WAIT);
  expect(socket.writableLength, "Node still counts the whole write").toBe(BYTES);
  wanted = Infinity;
  peer?.resume();
  await vi.waitFor(() => expect(unacknowledgedBytes(socket)).toBe(0), WAIT);
});
