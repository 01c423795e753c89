/** The broker connections and partition leaders of one worker loop, or of a queue's sender. */
import { BrokerClient } from "../connection/broker-client.js";
import type { ClusterMetadata } from "../connection/cluster-metadata.js";
import { VERSION } from "../connection/version.js";
import { errorName } from "../../protocol/wire/errors.js";
import { MetadataRequest, MetadataResponse } from "../../protocol/wire/messages/03-metadata.js";
import type { SaslLogin } from "../../protocol/security/sasl-client.js";
import { addressText } from "../../platform/world/host-port-format.js";
import type { Remote } from "../../platform/world/network.js";
import { within } from "../../platform/world/promise-timeout.js";
import { ClusterClient, LEADER_REQUEST_MS } from "../cluster/cluster-client.js";
import type { KafkaClient, ConnectOptions } from "../cluster/kafka-client.js";
import { Retriable } from "../cluster/errors.js";
import { errorMessage } from "../../platform/base/cross-realm-type-checks.js";
import { brokerError, connectionError, isPassing } from "./error-messages.js";
import type { Context } from "./outage-tracker.js";
import type { ClientSettings } from "./options.js";
import { QueueError } from "./queue-error.js";

const CONNECT_MS = 3_000;
/** The timeout of lookups, which any other broker could also serve. */
const LOOKUP_MS = 5_000;
const TOKEN_MAX_MS = 60_000;

interface ClientContext extends Pick<Context, "world"> {
  readonly settings: ClientSettings;
}

export class BrokerConnections {
  readonly cluster: ClusterClient;

  constructor(private readonly context: ClientContext) {
    const { network, clock, random } = context.world;
    const { bootstrap: addresses, login } = context.settings;
    const open: ConnectOptions["open"] = (address, timeoutMs) => this.open(address, timeoutMs);
    const connectOptions: ConnectOptions = {
      network,
      clock,
      random,
      open,
      ...(login !== null && "user" in login && { user: login.user }),
    };
    this.cluster = new ClusterClient(
      { connectOptions, addresses, timeoutMs: LOOKUP_MS },
      { requestMs: LEADER_REQUEST_MS },
    );
  }

  get metadata(): ClusterMetadata {
    return this.cluster.metadata;
  }

  /** Connects and authenticates. @param timeoutMs the request timeout. @throws QueueError */
  async open(address: Remote, timeoutMs: number): Promise<BrokerClient> {
    const { world, settings } = this.context;
    const options = {
      clientId: settings.clientId,
      software: { name: "kontiki-queue", version: VERSION, asksState: true },
      timeoutMs,
      ...(settings.tlsFor && { tls: settings.tlsFor(address.host) }),
      ...(settings.login && { login: withTokenTimeout(settings.login, this.context) }),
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
    return this.cluster.anyBroker(attempt, 0).catch((error: unknown) => {
      throw error instanceof Retriable && error.fault?.code === "no-broker" ? noBroker(error) : error;
    });
  }

  /** Switches lookups to another broker. @param address the broker to avoid; defaults to the current one */
  avoid(address?: Remote): void {
    this.cluster.avoid(address);
  }

  /** Refreshes the leaders of these topics. The result includes topics with an error. @throws QueueError */
  async describe(names: readonly string[]): Promise<MetadataResponse["topics"]> {
    const request = { topics: names.map((name) => ({ name })), allowAutoTopicCreation: false };
    const response = await this.lookUp((client) => client.request(MetadataRequest, MetadataResponse, request));
    this.metadata.update(response);
    return response.topics;
  }

  /** @returns the loop's topics that do not exist. @throws QueueError */
  async refresh(settings: Context["settings"]): Promise<readonly string[]> {
    const missing: string[] = [];
    for (const topic of await this.describe(settings.topics)) {
      const name = topic.name ?? "";
      if (errorName(topic.errorCode) === "UNKNOWN_TOPIC_OR_PARTITION") missing.push(name);
      else if (topic.errorCode !== 0) throw brokerError(topic, settings, [name]);
    }
    for (const name of missing) this.metadata.forget(name);
    return missing;
  }
}

/** Returns the first non-retriable connection error, or otherwise an error that lists all failures. */
function noBroker({ cause }: Retriable): unknown {
  const failures: readonly unknown[] = (cause as AggregateError).errors; // `KafkaClient.connect` sets this cause.
  const lasting = failures.find((failure) => !(failure instanceof QueueError && isPassing(failure)));
  const text = `no broker responds; check that the cluster is running and that the brokers option is correct: ${failures.map(errorMessage).join("; ")}`;
  return lasting ?? new QueueError("unreachable", text, { cause: failures[0] });
}

/** Adds a timeout to the user's OAuth token callback, which could otherwise hang the worker loop silently. */
function withTokenTimeout(login: SaslLogin, { world, settings }: ClientContext): SaslLogin {
  if (login.mechanism !== "OAUTHBEARER") return login;
  const ms = Math.min(settings.connectTimeoutMs, TOKEN_MAX_MS);
  return {
    ...login,
    async prepare() {
      if ((await within(world.clock, ms, Promise.resolve(login.prepare?.()), "late")) === "late")
        throw new QueueError("unreachable", `sasl.token did not return within ${ms} ms`);
    },
  };
}
