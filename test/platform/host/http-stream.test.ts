import { once } from "node:events";
import { connect } from "node:net";
import { expect, onTestFinished, test } from "vitest";
import { Semaphore } from "../../../src/platform/base/semaphore.js";
import { serveHttp } from "../../../src/platform/host/http/metrics-health-server.js";

const PIECE = Buffer.alloc(2 ** 20, "x");

/** Serves `count` pieces to one client at a time. */
async function serve(count: number, fails = false) {
  const seen = { requests: 0, pieces: 0 };
  const one = new Semaphore(1);
  async function* pieces() {
    for (let i = 0; i < count; i++, seen.pieces++) yield await Promise.resolve(PIECE);
    if (fails) throw new Error("a reader failed");
  }
  const route = () => {
    seen.requests++;
    return { status: 200, contentType: "text/plain", body: one.stream(() => Promise.resolve(pieces())) };
  };
  const server = await serveHttp({ host: "127.0.0.1", port: 0, routes: { "/": route } });
  onTestFinished(() => server.close());
  const get = async () => (await (await fetch(`http://127.0.0.1:${server.port}/`)).arrayBuffer()).byteLength;
  return { seen, port: server.port, get };
}

test("clients that disconnect while stalled or queued get few chunks, and do not block the next client", async () => {
  const { seen, port, get } = await serve(64);
  const sockets = [];
  for (const requests of [1, 2]) {
    const socket = connect(port, "127.0.0.1");
    socket.write("GET / HTTP/1.1\r\nHost: localhost\r\n\r\n");
    sockets.unshift(socket);
    await expect.poll(() => seen.requests, { timeout: 10_000 }).toBe(requests);
  }
  for (const socket of sockets) {
    await once(socket.destroy(), "close");
    await fetch(`http://127.0.0.1:${port}/`, { method: "HEAD" }); // After this round trip, the server has noticed.
  }
  expect(await get()).toBe(64 * PIECE.length);
  expect(seen.pieces - 64).toBeLessThan(32);
});

test("a stream that fails does not look complete", async () => {
  await expect((await serve(1, true)).get()).rejects.toThrow();
});
