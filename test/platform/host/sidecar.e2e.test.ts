/**
 * A command that runs next to a service mesh sidecar asks the proxy to exit afterwards, and contacts only the proxy's
 * address.
 */
import { spawn } from "node:child_process";
import { existsSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import * as path from "node:path";
import { afterAll, expect, test } from "vitest";
import { quitAddress } from "../../../src/platform/host/process/mesh-sidecar-shutdown.js";
import { buildHost } from "./built.js";

test("only a local address is contacted", () => {
  expect(quitAddress("http://localhost:15020/quitquitquit")).toEqual({
    host: "localhost",
    port: 15020,
    path: "/quitquitquit",
  });
  expect(quitAddress("http://[::1]:4191/shutdown")).toEqual({ host: "::1", port: 4191, path: "/shutdown" });
  for (const other of [
    "http://example.com/quit",
    "http://localhost.example.com/",
    "https://localhost/",
    "localhost:1",
    "x",
  ])
    expect(quitAddress(other), other).toBeNull();
});

const built = buildHost();
afterAll(() => built.remove());
const ended = path.join(built.folder, "ended");
const command = built.script(
  "command.js",
  `const { runWithSidecar } = require("./host/process/mesh-sidecar-shutdown.js");
  runWithSidecar() ?? (require("fs").writeFileSync(${JSON.stringify(ended)}, ""), console.log(process.argv[2]), process.exit(3));`,
);

test("a command exits as it would without a sidecar, and its proxy exits afterwards", async () => {
  const asked: string[] = [];
  const proxy = createServer((request, response) => {
    asked.push(`${request.method} ${request.url} ${existsSync(ended) ? "after" : "before"} its end`);
    response.writeHead(asked.length === 1 ? 503 : 200).end(); // the first request fails, which forces a retry
  });
  await new Promise<void>((resolve) => proxy.listen(0, "127.0.0.1", resolve));
  const { port } = proxy.address() as AddressInfo;
  const environment = { ...process.env, KONTIKI_SIDECAR_QUIT_URL: `http://127.0.0.1:${port}/quit` };
  const running = spawn(process.execPath, [command, "a word"], { env: environment });
  let said = "";
  running.stdout.on("data", (text: Buffer) => (said += text.toString()));
  const code = await new Promise((resolve) => running.on("close", resolve));
  proxy.close();
  expect({ code, said, asked }).toEqual({
    code: 3,
    said: "a word\n",
    asked: ["POST /quit after its end", "POST /quit after its end"],
  });
});
