/** Exchanges a Kubernetes service account token for temporary keys, using STS AssumeRoleWithWebIdentity. */
import { decodeText } from "../../../base/detect-text-encoding.js";
import { readFileOf } from "../../disk/read-user-file.js";
import type { WebIdentity } from "./credentials.js";
import { notS3, responseFault, S3Fault } from "./errors.js";
import { FILE_MAX_BYTES } from "./profile.js";
import { type Credentials, encodeQuery } from "./sign.js";
import { readText, send, type Surroundings } from "./transport.js";
import { textOf } from "./xml.js";

/** Keys are not used within this time of their expiration. */
const MARGIN_MS = 60_000;
const RENEWAL_RETRY_MS = 30_000;
/** Retriable errors, as in Amazon's SDKs. InvalidIdentityToken may mean that STS could not fetch the provider's key. */
const MAY_PASS = /^(InvalidIdentityToken|RequestLimitExceeded|ThrottlingException)$/;
/** Error codes that are typical of STS. */
const OF_STS = /Token|^IDP/;

export class WebIdentityKeys {
  #keys: Promise<Credentials> | null = null;
  #renewAtMs = Infinity;
  #last: { readonly keys: Credentials; readonly usableUntilMs: number } | null = null;

  constructor(
    private readonly identity: WebIdentity,
    private readonly surroundings: Surroundings,
  ) {}

  /** Concurrent requests share one token exchange. @throws S3Fault */
  current(): Promise<Credentials> {
    if (this.#keys === null || this.surroundings.wallMs() >= this.#renewAtMs) {
      this.#renewAtMs = Infinity;
      this.#keys = this.#exchange().catch((error: unknown) => this.#keepOrThrow(error));
    }
    return this.#keys;
  }

  /** Renewal starts halfway through the keys' lifetime, so the old keys can still be used if it fails. */
  #keepOrThrow(error: unknown): Credentials {
    const nowMs = this.surroundings.wallMs();
    if (this.#last !== null && nowMs < this.#last.usableUntilMs) {
      this.#renewAtMs = Math.min(nowMs + RENEWAL_RETRY_MS, this.#last.usableUntilMs);
      return this.#last.keys;
    }
    this.#keys = null;
    throw error;
  }

  /** Wraps an STS error, dropping its code so that callers do not mistake it for an S3 error code. */
  #fault({ code, retry, message }: S3Fault): S3Fault {
    const { role, sts } = this.identity;
    const hint = OF_STS.test(code) ? "" : `; if ${sts.origin} is not the token service, set AWS_ENDPOINT_URL_STS`;
    return new S3Fault(
      "",
      MAY_PASS.test(code) ? "yes" : retry,
      `cannot obtain credentials for role ${role}: ${message}${hint}`,
    );
  }

  async #exchange(): Promise<Credentials> {
    const { tokenFile } = this.identity;
    // Read each time: Kubernetes replaces the file before the token expires.
    const token = decodeText(readFileOf("the web identity token", tokenFile, FILE_MAX_BYTES)).text.trim();
    if (token === "") throw new S3Fault("", "no", `the web identity token in ${tokenFile} is empty`);
    return this.#keysFor(token).catch((error: unknown) => {
      throw error instanceof S3Fault ? this.#fault(error) : error;
    });
  }

  async #keysFor(token: string): Promise<Credentials> {
    const { tokenFile, role, session, sts } = this.identity;
    const { origin } = sts;
    const form = {
      Action: "AssumeRoleWithWebIdentity",
      Version: "2011-06-15",
      RoleArn: role,
      RoleSessionName: session,
    };
    const response = await send(this.surroundings.http, {
      method: "POST",
      origin,
      path: sts.pathname,
      headers: { "content-type": "application/x-www-form-urlencoded" },
      body: Buffer.from(encodeQuery({ ...form, WebIdentityToken: token })),
    });
    const xml = await readText(response, origin);
    const wallMs = this.surroundings.wallMs();
    if (response.status !== 200) {
      const asked = { origin, bucket: "", region: "", from: tokenFile, secrets: [token], wallMs };
      throw responseFault({ ...response, xml }, { ...asked, permission: "sts:AssumeRoleWithWebIdentity" });
    }
    const [accessKeyId, secretAccessKey, sessionToken, expiration] = [
      textOf(xml, "AccessKeyId"),
      textOf(xml, "SecretAccessKey"),
      textOf(xml, "SessionToken"),
      Date.parse(textOf(xml, "Expiration")),
    ];
    if ([accessKeyId, secretAccessKey, sessionToken].includes("") || Number.isNaN(expiration))
      throw notS3(origin, "no credentials for the web identity token");
    this.#renewAtMs = (wallMs + expiration) / 2;
    this.#last = { keys: { accessKeyId, secretAccessKey, sessionToken }, usableUntilMs: expiration - MARGIN_MS };
    return this.#last.keys;
  }
}
