/** The cluster of one loop: connections to its brokers, and who leads the partitions of the loop's topics. */
import { BrokerClient } from "../connection/broker-client.js";
import type { ClusterMetadata } from "../connection/cluster-metadata.js";
import { VERSION } from "../connection/version.js";
import { errorName } from "../../protocol/wire/errors.js";
import { MetadataRequest, MetadataResponse } from "../../protocol/wire/messages/03-metadata.js";
import type { SaslLogin } from "../../protocol/security/sasl-client.js";
import { addressText } from "../../platform/world/address.js";
import type { Remote } from "../../platform/world/network.js";
import { within } from "../../platform/world/within.js";
import { ClusterClient } from "../cluster/cluster-client.js";
import type { KafkaClient, Reach } from "../cluster/kafka-client.js";
import { Retriable } from "../cluster/errors.js";
import { errorMessage } from "../../platform/base/realm.js";
import { brokerError, connectionError, isPassing } from "./advice.js";
import type { Context } from "./context.js";
import { QueueError } from "./queue-error.js";

const CONNECT_MS = 3_000;
/** For lookups, which any other broker could answer as well. */
const LOOKUP_MS = 5_000;
const TOKEN_MAX_MS = 60_000;

export class Brokers {
  readonly #cluster: ClusterClient;

  constructor(private readonly context: Context) {
    const { network, clock, random } = context.world;
    const reach: Reach = { network, clock, random, open: (address, timeoutMs) => this.open(address, timeoutMs) };
    this.#cluster = new ClusterClient({ reach, addresses: context.settings.bootstrap, timeoutMs: LOOKUP_MS });
  }

  get metadata(): ClusterMetadata {
    return this.#cluster.metadata;
  }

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
  lookUp<T>(ask: (client: BrokerClient) => Promise<T>): Promise<T> {
    const attempt = ({ broker, address }: KafkaClient) =>
      ask(broker).catch((error: unknown) => {
        throw connectionError(error, addressText(address), this.context.settings);
      });
    return this.#cluster.anyBroker(attempt, 0).catch((error: unknown) => {
      throw error instanceof Retriable && error.fault?.code === "no-broker" ? noBroker(error) : error;
    });
  }

  /** Has another broker answer lookups. @param address left out: whichever does now */
  avoid(address?: Remote): void {
    this.#cluster.avoid(address);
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
}

/** The first failure of `open` that no retry would mend, or else all of them. */
function noBroker({ cause }: Retriable): unknown {
  const failures: readonly unknown[] = (cause as AggregateError).errors; // as KafkaClient.connect makes it
  const lasting = failures.find((failure) => !(failure instanceof QueueError && isPassing(failure)));
  const text = `no broker answers; is the cluster running, and is brokers right? ${failures.map(errorMessage).join("; ")}`;
  return lasting ?? new QueueError("unreachable", text, { cause: failures[0] });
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
