/** Validates the options at runtime, because JavaScript callers are not type-checked. */
import { didYouMean } from "../../platform/base/similar-names.js";
import { DELAY_MAX_MS } from "../../protocol/wire/messages/78-share-fetch.js";
import type { SaslLogin } from "../../protocol/security/sasl-client.js";
import { readAddress } from "../../platform/world/host-port-format.js";
import type { Remote } from "../../platform/world/network.js";
import type { TlsClientOptions } from "../../platform/world/tls-option-types.js";
import { QueueError } from "./queue-error.js";
import type { QueueOptions, QueueSasl, QueueTls, TakeOptions } from "./types.js";

const PORT = 9092;
const INT32_MAX = 2 ** 31 - 1;
const MECHANISMS = ["PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512", "OAUTHBEARER"] as const;
/**
 * The default backoff. With the default five deliveries, it outlasts a one-minute outage, even if a leader change or a
 * stopping worker cuts one delay short.
 */
const RETRY_DELAYS_MS: readonly number[] = [1_000, 10_000, 50_000, 120_000];

export interface ClientSettings {
  readonly bootstrap: readonly Remote[];
  readonly clientId: string;
  readonly connectTimeoutMs: number;
  readonly sendTimeoutMs: number;
  readonly tlsFor: ((host: string) => TlsClientOptions) | null;
  readonly login: SaslLogin | null;
}

export interface QueueSettings extends ClientSettings {
  readonly group: string;
  readonly from: "earliest" | "latest" | null;
}

/** A queue that only sends has no group. */
export type GivenSettings = Omit<QueueSettings, "group"> & { readonly group: string | null };

export const NO_GROUP = 'group is missing: specify a share group, such as "mailers"';

export interface LoopSettings {
  readonly topics: readonly string[];
  readonly concurrency: number;
  readonly prefetch: number;
  readonly jobTimeoutMs: number;
  /** The backoff after each failed delivery. Never empty. */
  readonly retryDelaysMs: readonly number[];
}

export const wrong = (text: string) => new QueueError("bad-option", text);
export const isName = (value: unknown): value is string => typeof value === "string" && value !== "";

/** @throws QueueError */
export function queueSettings(options: QueueOptions): GivenSettings {
  rejectUnknownOptions(
    "openQueue",
    options,
    "brokers group from clientId tls sasl connectTimeoutMs sendTimeoutMs onWarning",
  );
  const { brokers, group = null, from = null, clientId = "kontiki-queue", tls = false, sasl, onWarning } = options;
  if ("group" in options && (!isName(group) || group.trim() === "")) throw wrong(NO_GROUP);
  if (from !== null && from !== "earliest" && from !== "latest") throw wrong('from must be "earliest" or "latest"');
  if (!isName(clientId)) throw wrong("clientId must be a non-empty string");
  if (onWarning !== undefined && typeof onWarning !== "function") throw wrong("onWarning must be a function");
  return {
    bootstrap: addressesOf(brokers),
    group,
    from,
    clientId,
    connectTimeoutMs: whole("connectTimeoutMs", options.connectTimeoutMs ?? 10_000, 1, Infinity),
    sendTimeoutMs: whole("sendTimeoutMs", options.sendTimeoutMs ?? 60_000, 1, Infinity),
    tlsFor: tls === false ? null : tlsOf(tls === true ? {} : tls),
    login: sasl === undefined ? null : loginOf(sasl),
  };
}

/** @throws QueueError */
export function loopSettings(topics: string | readonly string[], options: TakeOptions): LoopSettings {
  rejectUnknownOptions("a loop", options, "concurrency prefetch jobTimeoutMs retryDelayMs signal");
  const names = [topics].flat();
  if (names.length === 0 || !names.every(isName)) throw wrong('the topic is missing; example: take("mails")');
  if (options.signal !== undefined && typeof options.signal?.addEventListener !== "function")
    throw wrong("signal must be an AbortSignal, such as the signal of an AbortController");
  const delays = [options.retryDelayMs ?? RETRY_DELAYS_MS].flat();
  if (delays.length === 0) throw wrong("retryDelayMs requires at least one number; use 0 for no delay");
  return {
    topics: [...new Set(names)],
    concurrency: whole("concurrency", options.concurrency ?? 1, 1, 100_000),
    prefetch: whole("prefetch", options.prefetch ?? 100, 0, 100_000),
    jobTimeoutMs: whole("jobTimeoutMs", options.jobTimeoutMs ?? Infinity, 1, Infinity),
    retryDelaysMs: delays.map((one) => checkedDelay("retryDelayMs", one)),
  };
}

/** @throws QueueError */
export const checkedDelay = (name: string, ms: number): number => whole(name, ms, 0, DELAY_MAX_MS);

/** Returns the backoff after the given delivery attempt has failed. */
export function retryDelayMs({ retryDelaysMs }: LoopSettings, deliveryCount: number): number {
  return retryDelaysMs[Math.min(deliveryCount, retryDelaysMs.length) - 1] ?? 0;
}

/** Maps option names of other Kafka clients to ours, for suggestions in error messages. */
const SYNONYMS: ReadonlyMap<string, string> = new Map([
  ["groupId", "group"],
  ["ssl", "tls"],
  ["bootstrap", "brokers"],
  ["bootstrapBrokers", "brokers"],
  ["fromBeginning", "from"],
]);

/** Throws on unknown options. Ignoring a misspelled `tls` would send passwords in plaintext. */
export function rejectUnknownOptions(of: string, given: unknown, known: string): void {
  const names = known.split(" ");
  if (typeof given !== "object" || given === null) throw wrong(`${of} takes an object with ${names.join(", ")}`);
  const other = Object.keys(given).find((name) => !names.includes(name));
  if (other === undefined) return;
  const meant = names.find((name) => name === SYNONYMS.get(other));
  const near = meant === undefined ? didYouMean(other, names) : `; did you mean ${meant}?`;
  throw wrong(`${of} has no option ${other}${near || `; it has ${names.join(", ")}`}`);
}

export function whole(name: string, value: number, min: number, max: number): number {
  if (value === max || (Number.isInteger(value) && value >= min && value <= Math.min(max, INT32_MAX))) return value;
  throw wrong(`${name} must be a whole number from ${min} to ${Math.min(max, INT32_MAX)}, not ${String(value)}`);
}

function addressesOf(brokers: string | readonly string[]): readonly Remote[] {
  const parts = [brokers].flat().flatMap((one) => (isName(one) ? one.split(",") : []));
  const texts = parts.map((one) => one.trim()).filter(isName);
  if (texts.length === 0) throw wrong('brokers is missing: specify "host:port", or a list of addresses');
  return texts.map((text) => {
    const address = readAddress(text, PORT);
    if (address === null) throw wrong(`brokers: ${text} is not host:port`);
    return address;
  });
}

function tlsOf(tls: QueueTls): (host: string) => TlsClientOptions {
  rejectUnknownOptions("tls", tls, "ca cert key servername");
  const pem = (name: string, given: NonNullable<QueueTls["ca"]>) => {
    const text = [given].flat().map((one) => (typeof one === "string" ? one : Buffer.from(one).toString()));
    if (text.length > 0 && text.every((one) => one.includes("-----BEGIN "))) return text.join("\n");
    throw wrong(`tls.${name} must be PEM text: pass the content of the file, as returned by readFileSync(path)`);
  };
  const { ca, cert, key, servername } = tls;
  if ((cert === undefined) !== (key === undefined)) throw wrong("tls.cert and tls.key must be set together");
  const material = {
    own: cert === undefined || key === undefined ? null : { chain: pem("cert", cert), key: pem("key", key) },
    authorities: ca === undefined ? null : pem("ca", ca),
  };
  const identity = { current: () => material, versions: ["TLSv1.2", "TLSv1.3"], ciphers: null } as const;
  return (host) => ({ ...identity, name: servername === undefined ? host : servername });
}

function loginOf(sasl: QueueSasl): SaslLogin {
  rejectUnknownOptions("sasl", sasl, "mechanism username password token extensions");
  const mechanism = MECHANISMS.find((one) => one === String(sasl.mechanism).toUpperCase());
  if (mechanism === undefined) throw wrong(`sasl.mechanism must be one of ${MECHANISMS.join(", ")}`);
  if (mechanism !== "OAUTHBEARER") {
    if (!("username" in sasl) || !isName(sasl.username) || !isName(sasl.password))
      throw wrong(`sasl.username and sasl.password are required for ${mechanism}`);
    return { mechanism, user: sasl.username, password: sasl.password };
  }
  if (!("token" in sasl) || !(isName(sasl.token) || typeof sasl.token === "function"))
    throw wrong("sasl.token is required for OAUTHBEARER: a string, or a function that returns one");
  const { token, extensions = {} } = sasl;
  let latest = "";
  return {
    mechanism,
    extensions: new Map(Object.entries(extensions)),
    token: () => latest,
    async prepare() {
      try {
        latest = typeof token === "string" ? token : await token();
      } catch (cause) {
        throw new QueueError("unreachable", `sasl.token failed: ${String(cause)}`, { cause });
      }
      if (!isName(latest)) throw wrong("sasl.token did not return a string");
    },
  };
}
