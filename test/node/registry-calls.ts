/**
 * Sends requests to a schema registry with Node's own HTTP client, which can set any header and uses no timer that a
 * test might fake.
 */
import * as http from "node:http";
import * as https from "node:https";
import { expect } from "vitest";

export interface Answer {
  readonly status: number;
  readonly headers: http.IncomingHttpHeaders;
  readonly json: unknown;
}

export type Options = Omit<https.RequestOptions, "headers"> & {
  readonly headers?: http.OutgoingHttpHeaders;
  readonly body?: string;
};

export function ask(url: string, { body, ...options }: Options = {}): Promise<Answer> {
  return new Promise((resolve, reject) => {
    const request = (url.startsWith("https:") ? https : http).request(url, options, (response) => {
      const { statusCode: status = 0, headers } = response;
      const read = async (): Promise<unknown> => JSON.parse(Buffer.concat(await response.toArray()).toString());
      read().then((json) => resolve({ status, headers, json }), reject);
    });
    request.on("error", reject).end(body);
  });
}

/** Registers an Avro record with the subject's name. */
export function register(registry: string, subject: string, options: Options = {}, doc = ""): Promise<Answer> {
  const schema = JSON.stringify({ type: "record", name: subject.replaceAll("-", "_"), doc, fields: [] });
  const headers = { "content-type": "application/vnd.schemaregistry.v1+json", ...options.headers };
  const body = JSON.stringify({ schema });
  return ask(`${registry}/subjects/${subject}/versions`, { ...options, method: "POST", headers, body });
}

export const subjectsOf = async (registry: string, options?: Options) =>
  (await ask(`${registry}/subjects`, options)).json;

export const refused = (code: number, text: string) => ({
  status: Number(String(code).slice(0, 3)),
  json: { error_code: code, message: expect.stringContaining(text) },
});
