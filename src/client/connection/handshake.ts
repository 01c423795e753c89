/** ApiVersions, the first request on every connection: who asks, what the broker speaks, and in which state it is. */
import { errorName, type ErrorName } from "../../protocol/wire/errors.js";
import { ProtocolError } from "../../protocol/wire/frame.js";
import { ApiVersionsRequest, ApiVersionsResponse } from "../../protocol/wire/messages/18-api-versions.js";
import type { Message } from "../../protocol/wire/schema.js";
import type { BrokerConnection } from "./connection.js";

/** The first version with the client's name, which brokers of ours read a state request and a replica's token from. */
const NAMED_VERSION = 3;

export interface ClientSoftware {
  readonly name: string;
  readonly version: string;
  /** Ask for the broker's state. Brokers that are not Kontiki skip this. */
  readonly asksState?: boolean;
}

export type ReportedState = ApiVersionsResponse["standing"][number];

export interface Handshake {
  readonly error: ErrorName;
  readonly versions: SupportedVersions;
  /** Finalized levels of the cluster's features. */
  readonly features: ReadonlyMap<string, number>;
  /** Null unless it was asked for, and the broker is Kontiki. */
  readonly state: ReportedState | null;
}

/** @throws ConnectionLost, ProtocolError */
export async function handshake(
  connection: BrokerConnection,
  software: ClientSoftware,
  timeoutMs: number,
): Promise<Handshake> {
  const answer = await apiVersions(connection, software, timeoutMs);
  return {
    error: errorName(answer.errorCode),
    versions: new SupportedVersions(answer.apiKeys),
    features: new Map(answer.finalizedFeatures.map(({ name, maxVersionLevel }) => [name, maxVersionLevel])),
    state: answer.standing[0] ?? null,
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
    const answer = await ask(NAMED_VERSION);
    if (errorName(answer.errorCode) !== "UNSUPPORTED_VERSION") return answer;
  } catch (error) {
    if (!(error instanceof ProtocolError)) throw error;
  }
  return ask(0); // a broker that does not know the version has answered in version 0
}

/** The versions that a broker speaks of each API. */
export class SupportedVersions {
  readonly #ranges: ReadonlyMap<number, readonly [least: number, most: number]>;

  constructor(apiKeys: ApiVersionsResponse["apiKeys"]) {
    this.#ranges = new Map(apiKeys.map(({ apiKey, minVersion, maxVersion }) => [apiKey, [minVersion, maxVersion]]));
  }

  /** In whichever version. */
  has(key: number): boolean {
    return this.#ranges.has(key);
  }

  /**
   * The newest version that both sides speak, or null.
   *
   * @param most the last version that the caller understands, where that is not the last one declared
   */
  newest({ key, versions }: Pick<Message<unknown, unknown>, "key" | "versions">, most = versions[1]): number | null {
    const range = this.#ranges.get(key);
    if (range === undefined) return null;
    const version = Math.min(range[1], most);
    return version >= Math.max(range[0], versions[0]) ? version : null;
  }
}
