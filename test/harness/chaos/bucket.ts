/** The bucket of a tiered run: a real S3 server, behind a proxy that counts requests and injects faults. */
import { spawnSync } from "node:child_process";
import { once } from "node:events";
import * as http from "node:http";
import { buffer } from "node:stream/consumers";
import { BUCKET, nodeEnvironmentFor, startServer } from "../foreign/s3/server.js";
import { addressOf } from "./network.js";

const PORT = 9000;

export type Harm = "throttle" | "lose-response" | "corrupt";

/** @returns the path of the server's executable */
export function installServer(name: string): string {
  const words = ["test/harness/foreign/s3.sh", name, "install"];
  const printed = spawnSync("bash", words, { encoding: "utf8", stdio: ["ignore", "pipe", "inherit"] }).stdout.trim();
  if (!printed.startsWith("/")) throw new Error(printed);
  return printed;
}

export class Bucket {
  readonly settings = {
    "remote.log.storage.url": `s3://${BUCKET}/chaos`,
    "remote.log.manager.task.interval.ms": "1000",
    "kontiki.remote.log.delete.delay.ms": "6000",
    "log.retention.check.interval.ms": "1000",
    "log.initial.task.delay.ms": "0",
  };
  readonly environment: NodeJS.ProcessEnv;
  /** Successful requests for data objects. */
  readonly counts = { writes: 0, reads: 0, removals: 0 };
  requests = 0;
  harmed = 0;
  /** Applies to three requests out of four, so that retries sometimes succeed. */
  harm: Harm | null = null;
  server!: Awaited<ReturnType<typeof startServer>>;
  readonly #host: string;
  readonly #proxy = http.createServer((request, response) => {
    this.#forward(request, response).catch(() => response.destroy());
  });

  constructor(
    private readonly program: string,
    private readonly folder: string,
    inNamespaces: boolean,
  ) {
    // This is the bridge's address, so a node that is isolated from its clients also loses the bucket.
    this.#host = addressOf(254, inNamespaces);
    this.environment = nodeEnvironmentFor(`${this.#host}:${PORT}`);
  }

  async start(): Promise<void> {
    this.server = await startServer(this.program, this.folder);
    process.on("exit", () => this.server.signal("SIGKILL"));
    await once(this.#proxy.listen(PORT, this.#host), "listening");
  }

  async close(): Promise<void> {
    this.#proxy.close().closeAllConnections();
    await this.server.stop({ keep: true });
  }

  async #forward(request: http.IncomingMessage, response: http.ServerResponse): Promise<void> {
    const { method, url: path = "", headers } = request;
    this.requests++;
    const harm = Math.random() < 0.75 ? this.harm : null;
    if (harm !== null && harm !== "corrupt") this.harmed++;
    const bodyOf = async (message: http.IncomingMessage) => {
      const body = await buffer(message);
      // Listings are not corrupted, because they have no checksum and rely on TCP and TLS.
      if (harm !== "corrupt" || body.length === 0 || path.includes("?") || (message.statusCode ?? 0) >= 300)
        return body;
      this.harmed++;
      body.writeUInt8(body.readUInt8(body.length >> 1) ^ 1, body.length >> 1);
      return body;
    };
    const sent = await bodyOf(request);
    if (harm === "throttle") return void response.writeHead(503).end("<Error><Code>SlowDown</Code></Error>");
    const reply = await new Promise<http.IncomingMessage>((resolve, reject) => {
      http
        .request({ host: "127.0.0.1", port: this.server.port, method, path, headers }, resolve)
        .on("error", reject)
        .end(sent);
    });
    const received = await bodyOf(reply);
    if (harm === "lose-response") return void response.destroy();
    const { statusCode = 500 } = reply;
    if (statusCode < 300 && /^[^?]*\.log$/.test(path))
      this.counts[method === "PUT" ? "writes" : method === "GET" ? "reads" : "removals"]++;
    response.writeHead(statusCode, reply.headers).end(received);
  }
}
