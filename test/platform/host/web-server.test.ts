import { once } from "node:events";
import { connect } from "node:net";
import { expect, onTestFinished, test, vi } from "vitest";
import { serveWeb } from "../../../src/platform/host/http/web-server.js";

vi.mock("../../../src/platform/host/real-timers.js", () => import("./fakeable-timers.js"));

test("an idle connection outlasts those of load balancers, and a request on it has no more time than the first", async () => {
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
