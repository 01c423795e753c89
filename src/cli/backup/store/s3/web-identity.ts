/** Temporary keys for a token that Kubernetes mounts into a pod. STS, AssumeRoleWithWebIdentity. */
import { decodeText } from "../../../../base/text-file.js";
import { readFileOf } from "../../../input.js";
import type { WebIdentity } from "./credentials.js";
import { notS3, responseFault, S3Fault } from "./errors.js";
import { FILE_MAX_BYTES } from "./profile.js";
import { type Credentials, encodeQuery } from "./sign.js";
import { readText, send, type Surroundings } from "./transport.js";
import { textOf } from "./xml.js";

export class WebIdentityKeys {
  #keys: Promise<Credentials> | null = null;
  #renewAtMs = Infinity;

  constructor(
    private readonly identity: WebIdentity,
    private readonly surroundings: Surroundings,
  ) {}

  /** Requests that run at once share one exchange. @throws S3Fault */
  current(): Promise<Credentials> {
    if (this.#keys === null || this.surroundings.wallMs() >= this.#renewAtMs) {
      this.#renewAtMs = Infinity;
      this.#keys = this.#exchange().catch((error: unknown) => {
        this.#keys = null;
        throw error;
      });
    }
    return this.#keys;
  }

  async #exchange(): Promise<Credentials> {
    const { tokenFile, role, session, sts } = this.identity;
    const { origin } = sts;
    // Read each time: Kubernetes replaces the file before the token expires.
    const token = decodeText(readFileOf("the web identity token", tokenFile, FILE_MAX_BYTES)).text.trim();
    if (token === "") throw new S3Fault("", "no", `the web identity token in ${tokenFile} is empty`);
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
      const fault = responseFault({ ...response, xml }, { ...asked, permission: "sts:AssumeRoleWithWebIdentity" });
      throw new S3Fault("", fault.retry, `no keys for role ${role}: ${fault.message}`);
    }
    const [accessKeyId, secretAccessKey, sessionToken, expiration] = [
      textOf(xml, "AccessKeyId"),
      textOf(xml, "SecretAccessKey"),
      textOf(xml, "SessionToken"),
      Date.parse(textOf(xml, "Expiration")),
    ];
    if ([accessKeyId, secretAccessKey, sessionToken].includes("") || Number.isNaN(expiration))
      throw notS3(origin, "no keys for the web identity token");
    this.#renewAtMs = (wallMs + expiration) / 2;
    return { accessKeyId, secretAccessKey, sessionToken };
  }
}
