/**
 * ApiVersions, the first request on every connection. It identifies the client, and returns the broker's versions and
 * state.
 */
import { errorName, type ErrorName } from "../../protocol/wire/errors.js";
import { ProtocolError } from "../../protocol/wire/frame.js";
import { ApiVersionsRequest, ApiVersionsResponse } from "../../protocol/wire/messages/18-api-versions.js";
import type { Message } from "../../protocol/wire/message.js";
import type { BrokerConnection } from "./connection.js";

/** The first version with the client software name. Kontiki needs it for state requests and replica tokens. */
const NAMED_VERSION = 3;

export interface ClientSoftware {
  readonly name: string;
  readonly version: string;
  /** Requests the broker's state. Only Kontiki brokers report it. */
  readonly asksState?: boolean;
}

export type ReportedState = ApiVersionsResponse["standing"][number];

export interface Handshake {
  readonly error: ErrorName;
  readonly versions: SupportedVersions;
  /** Finalized levels of the cluster's features. */
  readonly features: ReadonlyMap<string, number>;
  /** The broker's state, or null unless it was requested from a Kontiki broker. */
  readonly state: ReportedState | null;
}

/** @throws ConnectionLost, ProtocolError */
export async function handshake(
  connection: BrokerConnection,
  software: ClientSoftware,
  timeoutMs: number,
): Promise<Handshake> {
  const response = await apiVersions(connection, software, timeoutMs);
  return {
    error: errorName(response.errorCode),
    versions: new SupportedVersions(response.apiKeys),
    features: new Map(response.finalizedFeatures.map(({ name, maxVersionLevel }) => [name, maxVersionLevel])),
    state: response.standing[0] ?? null,
  };
}

async function apiVersions(
  connection: BrokerConnection,
  { name, version, asksState = false }: ClientSoftware,
  timeoutMs: number,
): Promise<ApiVersionsResponse> {
  const value = {
    clientSoftwareName: name,
    clientSoftwareVersion: version,
    ...(asksState ? { asksStanding: true } : {}),
  };
  const ask = (apiVersion: number) =>
    connection.request(ApiVersionsRequest, ApiVersionsResponse, apiVersion, value, timeoutMs);
  try {
    const response = await ask(NAMED_VERSION);
    if (errorName(response.errorCode) !== "UNSUPPORTED_VERSION") return response;
  } catch (error) {
    if (!(error instanceof ProtocolError)) throw error;
  }
  return ask(0); // The broker does not support the version, and responded in version 0.
}

/** The version range that a broker supports for each API. */
export class SupportedVersions {
  readonly #ranges: ReadonlyMap<number, readonly [min: number, max: number]>;

  constructor(apiKeys: ApiVersionsResponse["apiKeys"]) {
    this.#ranges = new Map(apiKeys.map(({ apiKey, minVersion, maxVersion }) => [apiKey, [minVersion, maxVersion]]));
  }

  /** Whether the broker supports the API in any version. */
  has(key: number): boolean {
    return this.#ranges.has(key);
  }

  /**
   * Returns the highest version that both sides support, or null.
   *
   * @param max the highest version that the caller supports; defaults to the highest declared version
   */
  newest({ key, versions }: Pick<Message<unknown, unknown>, "key" | "versions">, max = versions[1]): number | null {
    const range = this.#ranges.get(key);
    if (range === undefined) return null;
    const version = Math.min(range[1], max);
    return version >= Math.max(range[0], versions[0]) ? version : null;
  }
}
