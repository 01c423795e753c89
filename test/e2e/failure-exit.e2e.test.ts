/** A node that fails logs the cause and exits with code 1, even while peers open streams to its controller. */
import { connect } from "node:http2";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { ProcessCluster, until } from "./cluster.js";

const CONCURRENT_STREAMS = 20;

/** Keeps opening streams that carry data, until the connection ends. */
function openStreams(port: number | undefined): { readonly completed: number } {
  const session = connect(`http://127.0.0.1:${port}`).on("error", () => undefined);
  onTestFinished(() => session.destroy());
  const progress = { completed: 0 };
  const open = () => {
    if (session.closed || session.destroyed) return;
    session
      .request({ ":method": "POST", ":path": "/test.Unknown/Method", "content-type": "application/grpc" })
      .on("error", () => undefined)
      .on("close", () => {
        progress.completed++;
        open();
      })
      .resume()
      .end(Buffer.alloc(5));
  };
  for (let i = 0; i < CONCURRENT_STREAMS; i++) open();
  return progress;
}

// A stream must arrive just as the thread stops, so each case is repeated.
test.each(["main", "controller"])("an uncaught error in the %s thread", { repeats: 3 }, async (thread) => {
  vi.stubEnv("NODE_OPTIONS", `--require ${JSON.stringify(join(__dirname, "throw-on-signal.cjs"))}`);
  vi.stubEnv("TEST_KONTIKI_THREAD", thread);
  const cluster = await ProcessCluster.start(1).finally(() => vi.unstubAllEnvs());
  onTestFinished(() => cluster.close());
  const node = cluster.nodes.get(1);
  const child = node?.process;
  const closed = new Promise((resolve) => child?.once("close", (code, signal) => resolve(code ?? signal)));
  const streams = openStreams(cluster.controllerPorts[0]);
  await until(20_000, "the controller responds", () => streams.completed >= 10 * CONCURRENT_STREAMS);

  cluster.signal(1, "SIGWINCH");

  expect(await closed).toBe(1);
  expect(node?.lines.find((line) => line.includes('"event":"node-failed"'))).toContain("injected failure");
});
