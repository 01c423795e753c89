import { once } from "node:events";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { expect, onTestFinished, test, vi } from "vitest";
import { HttpClient } from "../../../src/platform/host/http/client.js";

const sendBuffer = vi.hoisted(() => ({ bytes: 0 }));
vi.mock("../../../src/platform/host/real-timers.js", () => import("./fakeable-timers.js"));
vi.mock("../../../src/platform/host/network/unacknowledged-tcp-bytes.js", () => ({
  unacknowledgedBytes: () => sendBuffer.bytes,
}));

test.each([
  [1_000, "200"],
  [0, "no progress for 10 s"],
])("an upload whose send buffer drains at %i bytes/s ends with: %s", async (bytesPerSecond, outcome) => {
  const server = createServer();
  await once(server.listen(0, "127.0.0.1"), "listening");
  const client = new HttpClient(10_000);
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  onTestFinished(() => void (vi.useRealTimers(), client.close(), server.close()));
  const origin = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  sendBuffer.bytes = 100_000;
  const sent = client.send({ method: "PUT", origin, path: "/", headers: {}, body: Buffer.alloc(sendBuffer.bytes) });
  const [request, response] = (await once(server, "request")) as [IncomingMessage, ServerResponse];
  await once(request.resume(), "end");
  for (let second = 0; second < 100; second++) {
    sendBuffer.bytes -= bytesPerSecond;
    vi.advanceTimersByTime(1_000);
  }
  response.end();
  expect(await sent.then(({ status }) => String(status), String)).toContain(outcome);
});
