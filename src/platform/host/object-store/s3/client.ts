/** Sends signed requests to one bucket, with retries. */
import { createHash } from "node:crypto";
import { backoffMs } from "../../../base/backoff.js";
import type { HttpResponse } from "../../http/client.js";
import { SYSTEM_RANDOM } from "../../random.js";
import { StoreError } from "../keys-and-errors.js";
import type { CredentialSource } from "./credentials.js";
import { type ErrorResponse, notS3, responseFault, S3Fault } from "./errors.js";
import { type Credentials, encodePath, encodeQuery, type Fields, sha256, sign } from "./sign.js";
import type { Target } from "./endpoint.js";
import { readText, send, type Surroundings } from "./transport.js";
import { WebIdentityKeys } from "./web-identity.js";
import { elements } from "./xml.js";

/** The backoff totals about a minute, so that a backup survives a restart of the server. */
export const ATTEMPTS = 10;
const BACKOFF = { firstMs: 200, maxMs: 20_000 };
/** The limit if the server has never responded, which more likely means a wrong endpoint than an outage. */
const ATTEMPTS_UNREACHED = 3;
/** The statuses with which servers reject overwriting or deleting a locked object. */
const REJECTION_STATUSES: readonly number[] = [403, 409, 412];
const NO_BODY = new Uint8Array(0);

export interface S3Request {
  readonly method: "GET" | "HEAD" | "PUT" | "POST" | "DELETE";
  /** The key relative to the prefix, or null for the bucket itself. */
  readonly key: string | null;
  readonly permission: string;
  readonly query?: Fields;
  readonly headers?: Fields;
  readonly body?: Uint8Array;
  /** Saves the SHA-256 of a PUT. The signed MD5 still protects the body. */
  readonly isHashedOnce?: boolean;
}

export class S3Client {
  readonly origin: string;
  /** Whether any response contained an object version id. */
  hasSeenVersions = false;
  readonly #url: URL;
  readonly #credentials: { current(): Promise<Credentials> };
  #wasReached = false;

  constructor(
    readonly target: Target,
    private readonly source: CredentialSource,
    private readonly surroundings: Surroundings,
  ) {
    this.#url = new URL(target.url);
    this.origin = this.#url.origin;
    this.#credentials =
      source.kind === "keys" ? { current: async () => source.keys } : new WebIdentityKeys(source, surroundings);
  }

  /** @param what such as `write s3://bucket/key`. @throws StoreError */
  async retrying<T>(what: string, attempt: () => Promise<T>): Promise<T> {
    for (let failures = 1; ; failures++) {
      try {
        return await attempt();
      } catch (error) {
        await this.pauseOrGiveUp(what, error, failures);
      }
    }
  }

  /** @param failures consecutive failures, including this one @throws StoreError, or `error` if not an S3Fault */
  async pauseOrGiveUp(what: string, error: unknown, failures: number): Promise<void> {
    if (!(error instanceof S3Fault)) throw error;
    const maxAttempts =
      error.retry === "no" ? 1 : error.retry === "yes" || this.#wasReached ? ATTEMPTS : ATTEMPTS_UNREACHED;
    if (failures >= maxAttempts) {
      const mayBeTls = error.code === "ECONNRESET" && !this.#wasReached && this.#url.protocol === "http:";
      const tried = `${maxAttempts > 1 ? ` (tried ${failures} times)` : ""}${mayBeTls ? "; if the server requires TLS, use https://" : ""}`;
      const code = REJECTION_STATUSES.includes(error.status) ? "refused" : "failed";
      throw new StoreError(code, `cannot ${what}: ${error.message}${tried}`);
    }
    if (failures === ATTEMPTS_UNREACHED || error.code === "ESTALLED")
      this.surroundings.note(`cannot ${what} yet, trying again: ${error.message}`);
    await this.surroundings.sleep(backoffMs(failures - 1, BACKOFF, SYSTEM_RANDOM.fraction()));
  }

  /** Makes one attempt. @returns a 2xx response whose body has not been read @throws S3Fault */
  async open(request: S3Request): Promise<HttpResponse> {
    const { method, key, body = NO_BODY } = request;
    const credentials = await this.#credentials.current();
    const base = this.#url.pathname.replace(/\/$/, "");
    const path = key === null ? base || "/" : `${base}/${encodePath(this.target.prefix + key)}`;
    const query = encodeQuery(request.query ?? {});
    // Not every server compares the signed SHA-256 with the body, and buckets with Object Lock require the MD5.
    const md5 = method === "PUT" && { "content-md5": createHash("md5").update(body).digest("base64") };
    const headers = { ...request.headers, ...md5, host: this.#url.host };
    const bodySha256 = request.isHashedOnce === true ? "UNSIGNED-PAYLOAD" : sha256(body);
    const unsigned = { method, path, query, headers, bodySha256 };
    const response = await send(this.surroundings.http, {
      method,
      origin: this.origin,
      path: query === "" ? path : `${path}?${query}`,
      headers: sign(unsigned, credentials, this.target.region, this.surroundings.wallMs()),
      body,
    });
    this.#wasReached = true;
    this.hasSeenVersions ||= (response.header("x-amz-version-id") ?? "null") !== "null";
    if (response.status >= 200 && response.status < 300) return response;
    throw this.#fault(request, { ...response, xml: await readText(response, this.origin) }, credentials);
  }

  /** One attempt at a request whose response has only headers. @throws S3Fault */
  async headers(request: S3Request): Promise<Pick<HttpResponse, "header">> {
    const response = await this.open(request);
    await readText(response, this.origin);
    return response;
  }

  /**
   * Makes one attempt at a request whose response is XML. A proxy's error page or a truncated listing must not be
   * mistaken for an empty listing.
   * @returns the inner XML of `root`
   * @throws S3Fault
   */
  async xml(request: S3Request, root: string): Promise<string> {
    const response = await this.open(request);
    const xml = await readText(response, this.origin);
    const [inner] = elements(xml, root);
    if (inner !== undefined) return inner;
    // S3 sends its status before assembling a multipart upload, so the body may still contain an error.
    if (xml.includes("<Error>")) throw this.#fault(request, { ...response, xml }, await this.#credentials.current());
    if (xml.includes(`<${root}`) || /^\s*(<\?xml[^>]*>\s*)?$/.test(xml))
      throw new S3Fault("", "yes", `the response of ${this.origin} is incomplete`);
    throw notS3(this.origin, `no ${root}`);
  }

  close(): void {
    this.surroundings.http.close();
  }

  #fault({ permission }: S3Request, response: ErrorResponse, credentials: Credentials): S3Fault {
    const { bucket, region } = this.target;
    const secrets = [credentials.sessionToken, credentials.secretAccessKey].filter((secret) => secret !== null);
    const wallMs = this.surroundings.wallMs();
    const { origin } = this;
    return responseFault(response, { origin, bucket, region, from: this.source.from, permission, secrets, wallMs });
  }
}
