import { subscribe, unsubscribe } from "node:diagnostics_channel";
import { once } from "node:events";
import { connect, type Socket } from "node:net";
import { expect, onTestFinished, test, vi } from "vitest";
import { serveWeb } from "../../../src/platform/host/http/web-server.js";

vi.mock("../../../src/platform/host/real-timers.js", () => import("./fakeable-timers.js"));

test("idle connections outlast load balancer timeouts, and later requests get no extra time", async () => {
  const ok = { status: 200, headers: {}, body: "ok" };
  const server = await serveWeb({ host: "127.0.0.1", port: 0, tls: null }, () => Promise.resolve(ok), ok);
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  onTestFinished(() => (vi.useRealTimers(), server.close()));
  const socket = connect(server.port, "127.0.0.1").on("error", () => undefined);
  const closed = new Promise<string>((resolve) => socket.once("close", () => resolve("closed")));
  const send = (head: string) => {
    socket.write(`${head}\r\nHost: localhost\r\n\r\n`);
    return Promise.race([once(socket, "data").then(String, () => "closed"), closed]);
  };
  expect(await send("GET / HTTP/1.1")).toContain("timeout=620");
  vi.advanceTimersByTime(600_000);
  expect(await send("GET / HTTP/1.1")).toContain("200 OK");
  expect(await send("POST / HTTP/1.1\r\nContent-Length: 1\r\nExpect: 100-continue")).toContain("100 Continue");
  vi.advanceTimersByTime(15_000);
  expect(await closed).toBe("closed");
});

test.each([
  [20_000, "200 OK"],
  [100, "closed"],
])("an upload of %i bytes every 15 s ends with %s", async (bytes, outcome) => {
  const ok = { status: 200, headers: {}, body: "ok" };
  const server = await serveWeb({ host: "127.0.0.1", port: 0, tls: null }, () => Promise.resolve(ok), ok);
  let accepted: Socket | undefined;
  const onSocket = (message: unknown) => void (accepted = (message as { socket: Socket }).socket);
  subscribe("net.server.socket", onSocket);
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  onTestFinished(() => (unsubscribe("net.server.socket", onSocket), vi.useRealTimers(), server.close()));
  const socket = connect(server.port, "127.0.0.1").on("error", () => undefined);
  const ended = new Promise((resolve) => socket.once("data", resolve).once("close", () => resolve("closed")));
  socket.write(`POST / HTTP/1.1\r\nHost: localhost\r\nContent-Length: ${4 * bytes + 1}\r\n\r\n`);
  for (let i = 0; i < 4; i++) {
    socket.write(Buffer.alloc(bytes));
    while (!accepted?.destroyed && accepted?.bytesRead !== socket.bytesWritten) await new Promise(setImmediate);
    vi.advanceTimersByTime(15_000);
  }
  socket.write("x");
  expect(String(await ended)).toContain(outcome);
});
