import * as http from "node:http";
import { expect, test } from "vitest";
import { type HttpReply, serveHttp } from "../../../src/platform/host/http/metrics-health-server.js";
import { commandOverHttp } from "../../../src/platform/host/http/node-command-client.js";
import { HostMeter } from "../../../src/platform/host/metrics/host-meter.js";
import { observeProcess, observeThread } from "../../../src/platform/host/metrics/process-metrics.js";
import { prometheusText } from "../../../src/platform/host/metrics/prometheus.js";

const ok = (body: string): HttpReply => ({ status: 200, contentType: "text/plain", body });

test("answers GET on known paths and rejects everything else", async () => {
  const routes = {
    "/live": () => ok("live\n"),
    "/ready": () => Promise.resolve({ status: 503, contentType: "application/json", body: '{"ready":false}' }),
    "/broken": () => {
      throw new Error("a secret");
    },
  };
  const server = await serveHttp({ host: "127.0.0.1", port: 0, routes });
  try {
    const get = async (path: string, method = "GET") => {
      const response = await fetch(`http://127.0.0.1:${server.port}${path}`, { method });
      return [response.status, response.headers.get("content-type"), await response.text()];
    };
    expect(await get("/live?x=1")).toEqual([200, "text/plain", "live\n"]);
    expect(await get("/live", "HEAD")).toEqual([200, "text/plain", ""]);
    expect(await get("/ready")).toEqual([503, "application/json", '{"ready":false}']);
    expect((await get("/constructor"))[0]).toBe(404);
    expect((await get("/live", "POST"))[0]).toBe(405);
    expect(await get("/broken")).toEqual([500, "text/plain; charset=utf-8", "failed\n"]);
    await expect(serveHttp({ host: "127.0.0.1", port: server.port, routes })).rejects.toMatchObject({
      code: "address-in-use",
    });
  } finally {
    await server.close();
  }
});

test("a command is accepted only from localhost, and not through a proxy", async () => {
  const given: string[] = [];
  const server = await serveHttp({
    host: "127.0.0.1",
    port: 0,
    routes: { "/live": () => ok("live\n") },
    commands: { "/stop": (words) => ok(String(given.push(words.toString()))) },
  });
  const say = async (path: string, headers: Record<string, string>, method = "POST") =>
    (await fetch(`http://127.0.0.1:${server.port}${path}`, { method, headers })).status;
  try {
    const own = { "x-kontiki-command": "1" };
    expect(await say("/stop?end=true", {})).toBe(403); // A form on any web page could send this request.
    for (const name of ["origin", "x-forwarded-for", "via", "forwarded", "l5d-client-id"])
      expect(await say("/stop", { ...own, [name]: "http://elsewhere" })).toBe(403);
    // On other systems, loopback has only one address.
    if (process.platform === "linux") expect(await sayFrom("127.0.0.6", server.port, own)).toBe(403);
    expect([await say("/live", own), await say("/stop", own, "GET"), await say("/constructor", own)]).toEqual([
      405, 404, 405,
    ]);
    expect(given).toEqual([]);
    expect(
      await commandOverHttp({ host: "localhost", port: server.port, path: "/stop?end=true", timeoutMs: 5_000 }),
    ).toEqual({ status: 200, body: "1" });
    expect(given).toEqual(["end=true"]);
  } finally {
    await server.close();
  }
});

/** Sends a request the way a service mesh proxy forwards traffic to a pod. */
function sayFrom(localAddress: string, port: number, headers: Record<string, string>): Promise<number | undefined> {
  return new Promise((resolve, reject) => {
    http
      .request(
        { host: "127.0.0.1", port, path: "/stop", method: "POST", agent: false, localAddress, headers },
        (response) => resolve(response.resume().statusCode),
      )
      .on("error", reject)
      .end();
  });
}

test("a scrape includes the metrics of the process", async () => {
  const meter = new HostMeter();
  observeProcess(meter);
  observeThread(meter, "main");
  const scrape = async () => Buffer.concat(await prometheusText([await meter.scrape()])).toString();
  const blockedMs = 120;
  await new Promise((resolve) => setTimeout(resolve, 60)); // Let the event loop monitor start sampling.
  for (const end = performance.now() + blockedMs; performance.now() < end;);
  await new Promise((resolve) => setTimeout(resolve, 60));
  const text = await scrape();
  expect(text).toMatch(/^process_resident_memory_bytes \d{7,}$/m);
  expect(text).toMatch(/^# TYPE process_cpu_seconds_total counter\nprocess_cpu_seconds_total \d/m);
  const longestLag = (scraped: string) =>
    Number(/^nodejs_eventloop_lag_max_seconds\{thread="main"\} (.*)$/m.exec(scraped)?.[1]);
  const late = longestLag(text);
  expect(late).toBeGreaterThan((blockedMs - 25) / 1000);
  // A scrape resets the maximum.
  await expect.poll(async () => longestLag(await scrape()), { timeout: 30_000 }).toBeLessThan(late);
});
