/** Simulates a browser for the console's page: one cookie, JSON, TLS, and any headers that a test needs. */
import * as http from "node:http";
import * as https from "node:https";
import type { TLSSocket } from "node:tls";
import { expect } from "vitest";

export interface Received {
  readonly status: number;
  readonly headers: http.IncomingHttpHeaders;
  readonly bytes: Buffer;
  /** Undefined unless the body is uncompressed JSON. */
  readonly json: unknown;
  /** Common name of the server's certificate. */
  readonly certificate: unknown;
}

type Headers = { readonly [name: string]: string };

export class Browser {
  cookie = "";

  constructor(
    readonly url: string,
    readonly options: { readonly ca?: string; readonly headers?: Headers } = {},
  ) {}

  get(path: string, headers: Headers = {}, signal?: AbortSignal): Promise<Received> {
    return this.send("GET", path, "", headers, signal);
  }

  post(path: string, body: unknown, headers: Headers = {}): Promise<Received> {
    return this.send("POST", path, JSON.stringify(body), { "content-type": "application/json", ...headers });
  }

  logIn(user: string, password = `${user}-secret`): Promise<Received> {
    return this.post("/api/login", { user, password });
  }

  send(method: string, path: string, body: string, more: Headers = {}, signal?: AbortSignal): Promise<Received> {
    const headers = { cookie: this.cookie, ...this.options.headers, ...more };
    const options = { method, path, headers, signal, agent: false, ca: this.options.ca };
    return new Promise((resolve, reject) => {
      const request = (this.url.startsWith("https") ? https : http).request(this.url, options, (response) => {
        const certificate = (response.socket as Partial<TLSSocket>).getPeerCertificate?.().subject.CN;
        const parts: Buffer[] = [];
        response.on("data", (part: Buffer) => parts.push(part));
        response.on("end", () => {
          const { statusCode: status = 0, headers } = response;
          const bytes = Buffer.concat(parts);
          const isJson = headers["content-type"]?.includes("json") === true && !("content-encoding" in headers);
          this.cookie = headers["set-cookie"]?.[0]?.split(";")[0] ?? this.cookie;
          resolve({ status, headers, bytes, json: isJson ? JSON.parse(String(bytes)) : undefined, certificate });
        });
      });
      request.on("error", reject).end(body);
    });
  }
}

/** An expected error response, for `toMatchObject`. */
export function refused(status: number, words: string): object {
  return { status, json: { error: expect.stringContaining(words) as string } };
}
