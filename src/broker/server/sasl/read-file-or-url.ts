/** Reads a small file from the disk, or downloads it over HTTPS or HTTP. */
import { readHttpResponse } from "../../../protocol/security/sasl/jwks-http-response-parser.js";
import { addressText } from "../../../platform/world/host-port-format.js";
import type { TlsClientOptions } from "../../../platform/world/tls-option-types.js";
import type { World } from "../../../platform/world/world.js";

export class FetchFailed extends Error {
  override readonly name = "FetchFailed";
}

const LARGEST_BYTES = 1024 * 1024;
const HTTP_PORT = 80;
const HTTPS_PORT = 443;

/**
 * @param url  `file:`, `https:` or `http:`
 * @param tls  the trusted certificates
 * @throws FetchFailed, NetworkFault, DiskFault
 */
export async function fetchText(
  world: World,
  url: string,
  tls: Omit<TlsClientOptions, "name">,
  timeoutMs: number,
): Promise<string> {
  const at = new URL(url);
  if (at.protocol === "file:") return await readText(world, decodeURIComponent(at.pathname));
  const host = at.hostname.replace(/^\[(.*)\]$/, "$1");
  const isPlaintext = at.protocol === "http:";
  const port = Number(at.port || (isPlaintext ? HTTP_PORT : HTTPS_PORT));
  const secured = isPlaintext ? {} : { tls: { ...tls, name: host } };
  const connection = await world.network.connect({ host, port, timeoutMs, ...secured });
  const response = await new Promise<{ readonly status: number; readonly body: Uint8Array }>((resolve, reject) => {
    let received = Buffer.alloc(0);
    const timer = world.clock.after(timeoutMs, () => end(new FetchFailed(`no response within ${timeoutMs} ms`)));
    const end = (error: FetchFailed | null) => {
      timer.cancel();
      connection.destroy();
      if (error !== null) reject(error);
    };
    const parse = (hasEnded: boolean) => {
      const found = readHttpResponse(received, hasEnded);
      if (found === null) return;
      if ("wrong" in found) return end(new FetchFailed(found.wrong));
      resolve(found);
      end(null);
    };
    connection.onData((chunk) => {
      received = Buffer.concat([received, chunk]);
      if (received.length > LARGEST_BYTES) end(new FetchFailed(`more than ${LARGEST_BYTES} bytes`));
      else parse(false);
    });
    connection.onFinish(() => parse(true));
    connection.onDrain(() => undefined);
    connection.onEnd(() => parse(true));
    const head = [
      `GET ${at.pathname}${at.search} HTTP/1.1`,
      `Host: ${at.port === "" ? at.hostname : addressText({ host, port })}`,
      "User-Agent: kontiki", // identity providers' firewalls reject requests without this header
      "Accept: application/json",
      "Connection: close",
    ];
    connection.write([Buffer.from(`${head.join("\r\n")}\r\n\r\n`)]);
  });
  if (response.status !== 200) throw new FetchFailed(`status ${response.status}`);
  return Buffer.from(response.body).toString("utf8");
}

async function readText(world: World, path: string): Promise<string> {
  const content = await world.disk.readFile(path);
  if (content === null) throw new FetchFailed("file not found");
  if (content.length > LARGEST_BYTES) throw new FetchFailed(`more than ${LARGEST_BYTES} bytes`);
  return Buffer.from(content).toString("utf8");
}
