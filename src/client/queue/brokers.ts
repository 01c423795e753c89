/** The cluster of one loop: connections to its brokers, and who leads the partitions of the loop's topics. */
import { Coalesced } from "../../platform/base/coalesced.js";
import { BrokerClient } from "../connection/broker-client.js";
import { ClusterMetadata } from "../connection/cluster-metadata.js";
import { VERSION } from "../connection/version.js";
import { errorName } from "../../protocol/wire/errors.js";
import { MetadataRequest, MetadataResponse } from "../../protocol/wire/messages/03-metadata.js";
import type { SaslLogin } from "../../protocol/security/sasl-client.js";
import { addressText } from "../../platform/world/address.js";
import type { Remote } from "../../platform/world/network.js";
import { within } from "../../platform/world/within.js";
import { brokerError, connectionError, isPassing } from "./advice.js";
import type { Context } from "./context.js";
import { QueueError } from "./queue-error.js";

const CONNECT_MS = 3_000;
/** For lookups, which any other broker could answer as well. */
const LOOKUP_MS = 5_000;
const TOKEN_MAX_MS = 60_000;

interface Guide {
  readonly client: BrokerClient;
  readonly where: string;
}

export class Brokers {
  readonly metadata = new ClusterMetadata();
  /** Answers lookups. */
  #guide: Guide | null = null;
  readonly #finding = new Coalesced(() => this.#findGuide());
  /** When each address has last failed, or was left: the longest ago is tried first. */
  readonly #leftMs = new Map<string, number>();

  constructor(private readonly context: Context) {}

  /** Connects and logs in. @param timeoutMs of each request. @throws QueueError */
  async open(address: Remote, timeoutMs: number): Promise<BrokerClient> {
    const { world, settings } = this.context;
    const options = {
      clientId: settings.clientId,
      software: { name: "kontiki-queue", version: VERSION },
      timeoutMs,
      ...(settings.tlsFor && { tls: settings.tlsFor(address.host) }),
      ...(settings.login && { login: impatient(settings.login, this.context) }),
    };
    let client: BrokerClient | null = null;
    try {
      client = await BrokerClient.open(world, address, options, Math.min(CONNECT_MS, settings.connectTimeoutMs));
      await client.logIn();
      return client;
    } catch (error) {
      client?.connection.close();
      throw connectionError(error, addressText(address), settings);
    }
  }

  /** Runs requests at any broker. @throws QueueError */
  async lookUp<T>(ask: (client: BrokerClient) => Promise<T>): Promise<T> {
    const { client, where } = this.#guide?.client.isOpen === true ? this.#guide : await this.#finding.run();
    try {
      return await ask(client);
    } catch (error) {
      if (!client.isOpen) this.#leftMs.set(where, this.context.world.clock.nowMs());
      throw connectionError(error, where, this.context.settings);
    }
  }

  /** Has another broker answer lookups. @param address left out: whichever does now */
  avoid(address?: Remote): void {
    const where = address === undefined ? this.#guide?.where : addressText(address);
    if (where === undefined) return;
    this.#leftMs.set(where, this.context.world.clock.nowMs());
    if (this.#guide?.where === where && this.metadata.brokers.size > 1) this.#guide.client.connection.close();
  }

  /** @returns the topics that do not exist. @throws QueueError */
  async refresh(): Promise<readonly string[]> {
    const { settings } = this.context;
    const request = { topics: settings.topics.map((name) => ({ name })), allowAutoTopicCreation: false };
    const answer = await this.lookUp((client) => client.request(MetadataRequest, MetadataResponse, request));
    this.metadata.update(answer);
    const missing: string[] = [];
    for (const topic of answer.topics) {
      const name = topic.name ?? "";
      if (errorName(topic.errorCode) === "UNKNOWN_TOPIC_OR_PARTITION") missing.push(name);
      else if (topic.errorCode !== 0) throw brokerError(topic, settings, [name]);
    }
    for (const name of missing) this.metadata.forget(name);
    return missing;
  }

  async #findGuide(): Promise<Guide> {
    if (this.#guide?.client.isOpen === true) return this.#guide;
    const { world, settings } = this.context;
    const known = new Map(
      [...settings.bootstrap, ...this.metadata.brokers.values()].map((one) => [addressText(one), one]),
    );
    const leftMs = (where: string) => this.#leftMs.get(where) ?? -1;
    const failures: QueueError[] = [];
    for (const [where, address] of [...known].sort(([a], [b]) => leftMs(a) - leftMs(b))) {
      try {
        return (this.#guide = { client: await this.open(address, LOOKUP_MS), where });
      } catch (error) {
        if (!(error instanceof QueueError) || !isPassing(error)) throw error;
        this.#leftMs.set(where, world.clock.nowMs());
        failures.push(error);
      }
    }
    const reasons = failures.map(({ message }) => message).join("; ");
    throw new QueueError("unreachable", `no broker answers; is the cluster running, and is brokers right? ${reasons}`, {
      cause: failures[0],
    });
  }
}

/** A token comes from the user's function. If that hung, so would the loop, and without a word. */
function impatient(login: SaslLogin, { world, settings }: Context): SaslLogin {
  if (login.mechanism !== "OAUTHBEARER") return login;
  const ms = Math.min(settings.connectTimeoutMs, TOKEN_MAX_MS);
  return {
    ...login,
    async prepare() {
      if ((await within(world.clock, ms, Promise.resolve(login.prepare?.()), "late")) === "late")
        throw new QueueError("unreachable", `sasl.token has not returned within ${ms} ms`);
    },
  };
}
