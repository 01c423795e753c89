/** HTTP access to any schema registry by URL. Messages never include the credentials. */
import { Retriable, UsageError, UserError } from "../../client/cluster/errors.js";
import type { RegistryTransport } from "../../client/schemas/transport.js";
import { errorCode, errorMessage } from "../../platform/base/cross-realm-type-checks.js";
import { sizeText } from "../../platform/format/sizes.js";
import type { Http, HttpRequest } from "../../platform/host/http/client.js";
import type { RegistryResponse } from "../../protocol/schemas/registry-request-types.js";

export const LOGIN_VARIABLE = "KONTIKI_REGISTRY_LOGIN";
export const TOKEN_VARIABLE = "KONTIKI_REGISTRY_TOKEN";
const MEDIA_TYPE = "application/vnd.schemaregistry.v1+json";
const RESPONSE_MAX_BYTES = 64 << 20;
const ENCODE_LOGIN = `in URL credentials, encode / ? # and % as %2F %3F %23 and %25, or set ${LOGIN_VARIABLE} to USER:PASSWORD`;

export interface RegistryAddress {
  readonly origin: string;
  /** The base path of the API, without a trailing slash. */
  readonly prefix: string;
  readonly authorization: string | null;
}

type Environment = { readonly [name: string]: string | undefined };

/** Credentials in the URL take precedence over environment variables. @throws UsageError */
export function registryAddress(given: string, environment: Environment): RegistryAddress {
  const text = given.trim();
  const url = /^https?:\/\//i.test(text) && URL.canParse(text) ? new URL(text) : null;
  // An unescaped delimiter in a password ends the host early, so the rest of the password lands in the path.
  const rest = url === null ? text : url.pathname + url.search + url.hash;
  const advice = rest.includes("@") ? `; ${ENCODE_LOGIN}` : "";
  if (url === null || /[@?#,]/.test(rest))
    throw new UsageError(`--registry: must be one URL such as http://localhost:8081 or https://HOST/PATH${advice}`);
  return { origin: url.origin, prefix: rest.replace(/\/+$/, ""), authorization: authorizationOf(url, environment) };
}

function authorizationOf({ username, password }: URL, environment: Environment): string | null {
  const basic = (login: string) => `Basic ${Buffer.from(login).toString("base64")}`;
  if (username !== "" || password !== "") {
    try {
      return basic(`${decodeURIComponent(username)}:${decodeURIComponent(password)}`);
    } catch {
      throw new UsageError(`--registry: ${ENCODE_LOGIN}`);
    }
  }
  const login = environment[LOGIN_VARIABLE]?.replace(/\r?\n$/, "") ?? "";
  const token = environment[TOKEN_VARIABLE]?.trim() ?? "";
  if (login !== "" && token !== "") throw new UsageError(`set either ${LOGIN_VARIABLE} or ${TOKEN_VARIABLE}`);
  if (login !== "" && !login.includes(":")) throw new UsageError(`${LOGIN_VARIABLE} must be USER:PASSWORD`);
  if (/[^!-~]/.test(token)) throw new UsageError(`${TOKEN_VARIABLE} must be the token alone, without spaces`);
  return login !== "" ? basic(login) : token !== "" ? `Bearer ${token}` : null;
}

export function httpTransport(http: Http, { origin, prefix, authorization }: RegistryAddress): RegistryTransport {
  const name = origin + prefix;
  const headers = { accept: `${MEDIA_TYPE}, application/json`, ...(authorization !== null && { authorization }) };
  return {
    name,
    async call({ method, target, body }) {
      const typed = body === "" ? headers : { ...headers, "content-type": MEDIA_TYPE };
      const request = { method, origin, path: prefix + target, headers: typed, body: Buffer.from(body) };
      const response = await exchange(http, request)
        .catch((error: unknown) => {
          // The server may have closed an idle connection just then.
          if (method === "DELETE" || errorCode(error) !== "ECONNRESET") throw error;
          return exchange(http, request);
        })
        .catch((error: unknown) => Promise.reject(failureOf(error, name)));
      if (response.status >= 300 && response.status < 400)
        throw new UserError(`${name} redirects elsewhere: set --registry to the final URL`);
      if (response.status !== 401) return response;
      throw new UserError(
        authorization === null
          ? `${name} requires authentication: set ${LOGIN_VARIABLE} to USER:PASSWORD, or ${TOKEN_VARIABLE} to a token`
          : `${name} rejected the credentials`,
      );
    },
  };
}

async function exchange(http: Http, request: HttpRequest): Promise<RegistryResponse> {
  const { status, body } = await http.send(request);
  const chunks: Uint8Array[] = [];
  let bytes = 0;
  for await (const chunk of body) {
    chunks.push(chunk);
    if ((bytes += chunk.length) > RESPONSE_MAX_BYTES)
      throw new Error(`the response has more than ${sizeText(RESPONSE_MAX_BYTES)}`);
  }
  return { status, body: Buffer.concat(chunks).toString() };
}

/** @param error a Node.js error from connecting, sending or receiving */
function failureOf(error: unknown, name: string): UserError {
  const [code, reason] = [errorCode(error), errorMessage(error)];
  const lasting = (text: string) => new UserError(`${name} ${text}`);
  if (code === "ENOTFOUND") return lasting("cannot be resolved: check the host of --registry");
  if (code === "ECONNREFUSED")
    return new Retriable(`${name} refused the connection: check the host and port of --registry`);
  if (code === "ERR_TLS_CERT_ALTNAME_INVALID")
    return lasting(
      "has a certificate that does not match its host name: use a host name from the certificate in --registry",
    );
  if (/SELF_SIGNED|^UNABLE_TO_|CERT_UNTRUSTED|CERT_SIGNATURE/.test(code))
    return lasting("has a certificate from an untrusted CA: specify the CA certificate with --registry-ca FILE");
  if (code.startsWith("CERT_")) return lasting(`has an invalid certificate: ${reason}`);
  if (/wrong.version.number|packet.length.too.long/i.test(code + reason))
    return lasting("does not use TLS: use http:// if that is intended");
  const isCut = code.startsWith("HPE_") || code === "ECONNRESET";
  const advice = isCut
    ? `; check the port${name.startsWith("http:") ? ", and whether the registry requires https://" : ""}`
    : "";
  return new Retriable(`the connection to ${name} failed: ${reason || code}${advice}`);
}
