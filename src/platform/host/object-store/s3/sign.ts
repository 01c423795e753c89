/** AWS Signature Version 4, with the checksum of the body signed too. */
import { createHash, createHmac } from "node:crypto";

export interface Credentials {
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
  readonly sessionToken: string | null;
}

export type Fields = { readonly [name: string]: string };

export interface Unsigned {
  readonly method: string;
  /** `path` and `query` are already encoded, by `encodePath` and `encodeQuery`. */
  readonly path: string;
  readonly query: string;
  /** The names are lowercase, and include `host`. */
  readonly headers: Fields;
  readonly bodySha256: string;
}

/** @returns all headers of the request */
export function sign(request: Unsigned, credentials: Credentials, region: string, wallMs: number): Fields {
  const time = new Date(wallMs).toISOString().replace(/[-:]|\.\d+/g, "");
  const headers: Fields = {
    ...request.headers,
    "x-amz-date": time,
    "x-amz-content-sha256": request.bodySha256,
    ...(credentials.sessionToken !== null && { "x-amz-security-token": credentials.sessionToken }),
  };
  const names = Object.keys(headers).sort();
  const lines = names.map((name) => `${name}:${headers[name]?.trim().replace(/ +/g, " ")}\n`).join("");
  const canonical = [request.method, request.path, request.query, lines, names.join(";"), request.bodySha256];
  const scope = [time.slice(0, 8), region, "s3", "aws4_request"];
  const key = scope.reduce(hmac, Buffer.from(`AWS4${credentials.secretAccessKey}`));
  const signature = hmac(key, ["AWS4-HMAC-SHA256", time, scope.join("/"), sha256(canonical.join("\n"))].join("\n"));
  const credential = [credentials.accessKeyId, ...scope].join("/");
  return {
    ...headers,
    authorization: `AWS4-HMAC-SHA256 Credential=${credential}, SignedHeaders=${names.join(";")}, Signature=${signature.toString("hex")}`,
  };
}

export const sha256 = (content: Uint8Array | string): string => createHash("sha256").update(content).digest("hex");

export const encodePath = (path: string): string => path.split("/").map(encode).join("/");

export const encodeQuery = (query: Fields): string =>
  Object.keys(query)
    .sort()
    .map((name) => `${encode(name)}=${encode(query[name] ?? "")}`)
    .join("&");

/** RFC 3986 reserves five characters more than JavaScript does. */
const encode = (text: string): string =>
  encodeURIComponent(text).replace(/[!'()*]/g, (sign) => `%${sign.charCodeAt(0).toString(16).toUpperCase()}`);

const hmac = (key: Buffer, text: string): Buffer => createHmac("sha256", key).update(text).digest();
