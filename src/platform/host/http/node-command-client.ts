/** Sends a command to a node on this machine, over its HTTP listener (metrics-health-server.ts). */
import * as http from "node:http";
import { COMMAND_HEADER } from "./metrics-health-server.js";
import { networkFault } from "../network/socket-error-mapping.js";

const RESPONSE_MAX_BYTES = 1024 * 1024;

/** @throws NetworkFault if there is no response in time */
export function commandOverHttp(to: {
  readonly host: string;
  readonly port: number;
  readonly path: string;
  readonly timeoutMs: number;
}): Promise<{ readonly status: number; readonly body: string }> {
  const { host, port, path, timeoutMs } = to;
  return new Promise((resolve, reject) => {
    const failed = (error: unknown): void => reject(networkFault(error));
    const request = http.request(
      {
        host,
        port,
        path,
        method: "POST",
        agent: false,
        headers: { [COMMAND_HEADER]: "1", "content-length": 0 },
        timeout: timeoutMs,
      },
      (response) => {
        const parts: Buffer[] = [];
        let bytes = 0;
        response.on("data", (part: Buffer) => {
          bytes += part.length;
          if (bytes > RESPONSE_MAX_BYTES) return void request.destroy();
          parts.push(part);
        });
        response.on("error", failed);
        response.on("end", () =>
          resolve({ status: response.statusCode ?? 0, body: Buffer.concat(parts).toString("utf8") }),
        );
      },
    );
    request.on("timeout", () => request.destroy(Object.assign(new Error("no response"), { code: "ETIMEDOUT" })));
    request.on("error", failed);
    request.end();
  });
}
