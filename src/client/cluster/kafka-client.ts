/** One connection to one broker of any Kafka-compatible cluster. Failures are thrown as UserErrors with a fault. */
import { errorMessage } from "../../platform/base/cross-realm-type-checks.js";
import { BrokerClient, type ClientServices as ClientReach } from "../connection/broker-client.js";
import { ConnectionLost } from "../connection/connection.js";
import type { ReportedState } from "../connection/handshake.js";
import { MetadataRequest, MetadataResponse } from "../../protocol/wire/messages/03-metadata.js";
import { DescribeClusterRequest, DescribeClusterResponse } from "../../protocol/wire/messages/60-describe-cluster.js";
import type { Message } from "../../protocol/wire/message.js";
import { addressText } from "../../platform/world/host-port-format.js";
import type { Remote as Address } from "../../platform/world/network.js";
import { AccessRejected, nullOnError, UserError, Retriable, ClosedWithoutResponse } from "./errors.js";
import { isAuthorized } from "./authorized-operations.js";
import { VERSION } from "../connection/version.js";
import type { SaslLogin } from "../../protocol/security/sasl-client.js";
import type { TlsClientOptions, TlsIdentity } from "../../platform/world/tls-option-types.js";
import type { ConnectionFault } from "./request-failure-causes.js";
import {
  type CommandFormatter,
  unchangedCommand,
  faultText,
  type FaultFormatter,
} from "./connection-error-messages.js";
import { classOf, faultOf } from "./classify-connection-errors.js";
import { type PasswordRotation, retryRejectedLogin } from "./retry-rejected-login.js";

export type { Address, ReportedState };

/** The handshake has its own timeout, because a frozen broker still accepts TCP connections. */
const HANDSHAKE_TIMEOUT_MS = 5_000;
/** After this time, the user is notified that the command is still trying to connect. */
const SLOW_MS = 2_000;
/** The delay before the next address is tried in parallel. It is long enough for a healthy but distant broker. */
const HEAD_START_MS = 250;
/** How long a broker without contact with the controller waits as a fallback while other addresses are tried. */
const FALLBACK_MS = 500;
/** The backoff between handshake attempts if a broker closes the connection immediately. */
const HANDSHAKE_RETRY_MS = [100, 400] as const;
/** The first version of Metadata with authorized operations (KIP-430). */
const AUTHORIZED_OPERATIONS_SINCE = 8;

export interface ClientSecurity {
  /** The file that these settings were read from, for use in messages. */
  readonly file: string;
  /** The TLS settings, or null for plaintext. */
  readonly tls: ClientTls | null;
  readonly sasl: SaslLogin | null;
}

interface ClientTls extends TlsIdentity {
  /** Whether a broker's certificate must be for the host name of the connection. */
  readonly checksNames: boolean;
}

export function tlsOptionsFor({ tls }: ClientSecurity, host: string): TlsClientOptions | undefined {
  if (tls === null) return undefined;
  return {
    current: () => tls.current(),
    versions: tls.versions,
    ciphers: tls.ciphers,
    name: tls.checksNames ? host : null,
  };
}

export interface ConnectOptions extends ClientReach {
  /** The TLS and SASL settings. The default is plaintext without authentication. */
  readonly security?: ClientSecurity;
  /** If set, a rejected password is retried. */
  readonly rotation?: PasswordRotation;
  /** The user's name, if the credentials do not contain it. */
  readonly user?: string;
  /** The client id, which brokers use in logs and for quotas. */
  readonly clientId?: string;
  /** Replaces Kontiki's version in the handshake. */
  readonly softwareVersion?: string | undefined;
  /** The source of pooled connections. By default, each client opens and closes its own connection. */
  readonly lease?: ConnectionLease;
  /** Formats connection faults as messages. Defaults to `faultText`. */
  readonly wording?: FaultFormatter;
  /** Adds this cluster's connection options to commands that messages suggest. */
  readonly aim?: CommandFormatter;
  /** Replaces the built-in connection and authentication, for callers with their own options and errors. */
  readonly open?: (address: Address, timeoutMs: number) => Promise<BrokerClient>;
  /** Called with each response before the response is returned to the caller. */
  readonly onResponse?: (response: unknown) => void;
}

/** The operations of a connection pool that KafkaClient uses. */
export interface ConnectionLease {
  check(): void;
  take(address: Address, timeoutMs: number, withinMs: number): Promise<BrokerClient | null>;
  hold(client: KafkaClient): void;
  giveBack(client: KafkaClient): boolean;
}

/** Returns the user's name for use in messages, or null if it is unknown. */
export function userOf({ user, security }: ConnectOptions): string | null {
  return user ?? (security?.sasl != null && "user" in security.sasl ? security.sasl.user : null);
}

export class KafkaClient {
  /** The state that the broker last reported, or null if the broker does not report its state. */
  #state: ReportedState | null;
  /** The user's authorized operations on the cluster, cached from DescribeCluster. */
  #authorizedOperations: Promise<number> | null = null;
  /** True once the connection has been returned to the pool. */
  #isReturned = false;

  private constructor(
    readonly connectOptions: ConnectOptions,
    readonly address: Address,
    readonly broker: BrokerClient,
  ) {
    this.#state = broker.greeting.state;
  }

  get timeoutMs(): number {
    return this.broker.options.timeoutMs;
  }

  get user(): string | null {
    return userOf(this.connectOptions);
  }

  get aim(): CommandFormatter {
    return this.connectOptions.aim ?? unchangedCommand;
  }

  /** Returns a client on the same connection that formats suggested commands with `aim`, as do its derived clients. */
  aiming(aim: CommandFormatter): KafkaClient {
    return new KafkaClient({ ...this.connectOptions, aim }, this.address, this.broker);
  }

  /** Whether the controller had confirmed the broker's metadata as current when it last reported its state. */
  get confirmation(): "confirmed" | "unconfirmed" | "unknown" {
    const reported = this.#state?.confirmation;
    return reported === "confirmed" || reported === "unconfirmed" ? reported : "unknown";
  }

  get ended(): boolean {
    return this.#isReturned || !this.broker.isOpen;
  }

  /**
   * Connects to the first broker that responds. The attempts start in list order, with a short delay between them.
   * @param note called once if connecting is slow
   * @throws Retriable if no broker responds, with the cause for each address
   */
  static connect(
    connectOptions: ConnectOptions,
    addresses: readonly Address[],
    timeoutMs: number,
    note: (text: string) => void = () => undefined,
  ): Promise<KafkaClient> {
    return retryRejectedLogin(connectOptions, () =>
      KafkaClient.#connectToAny(connectOptions, addresses, timeoutMs, note),
    );
  }

  static async #connectToAny(
    connectOptions: ConnectOptions,
    addresses: readonly Address[],
    timeoutMs: number,
    note: (text: string) => void,
  ): Promise<KafkaClient> {
    const { clock } = connectOptions;
    connectOptions.lease?.check();
    const slow = clock.after(SLOW_MS, () =>
      note(`no broker has responded yet, still trying ${addresses.map(addressText).join(", ")}`),
    );
    const untilMs = clock.nowMs() + Math.min(timeoutMs, HANDSHAKE_TIMEOUT_MS);
    const headStartMs = Math.min(HEAD_START_MS, HANDSHAKE_TIMEOUT_MS / 2 / addresses.length);
    const found: KafkaClient[] = [];
    // Brokers that have not joined their cluster yet are used only if no other broker responds.
    const waiting: KafkaClient[] = [];
    // So are brokers that have no contact with the controller, whose metadata may be outdated.
    const unconfirmed: KafkaClient[] = [];
    let isDecided = false;
    const failures: UserError[] = [];
    const attempts: Promise<void>[] = [];
    for (const [i, address] of addresses.entries()) {
      const attempt = KafkaClient.#connectWithRetries(connectOptions, address, timeoutMs, untilMs).then(
        (client) => {
          if (isDecided) client.close();
          else if (client.#state?.isServing === false) waiting.push(client);
          else (client.confirmation === "unconfirmed" ? unconfirmed : found).push(client);
        },
        (error: unknown) =>
          void (failures[i] = error instanceof UserError ? error : unreachable(connectOptions, address, error)),
      );
      attempts.push(attempt);
      await Promise.race([attempt, clock.sleep(headStartMs)]);
      if (found.length > 0) break;
    }
    await new Promise<void>((resolve) => {
      const onAttempt = async () => {
        if (found.length === 0 && unconfirmed.length > 0 && addresses.length > 1) await clock.sleep(FALLBACK_MS);
        if (found.length + unconfirmed.length > 0) resolve();
      };
      for (const attempt of attempts) void attempt.then(onAttempt);
      void Promise.all(attempts).then(() => resolve());
    });
    isDecided = true;
    slow.cancel();
    const [first, ...others] = [...found, ...unconfirmed, ...waiting];
    for (const other of others) other.close();
    if (first !== undefined) return first;
    const rejection = failures.find((failure) => failure instanceof AccessRejected);
    if (rejection !== undefined) throw rejection;
    if (failures.length === 1 && failures[0] instanceof ClosedWithoutResponse) throw failures[0];
    const faults = failures.flatMap(({ fault }) => (fault !== null && "where" in fault ? [fault] : []));
    throw errorFor(
      connectOptions,
      { code: "no-broker", attempts: faults },
      new AggregateError(failures.map(({ cause }) => cause)),
    );
  }

  /** Retries the handshake, because a broker that disconnects immediately may briefly be at its connection limit. */
  static async #connectWithRetries(
    connectOptions: ConnectOptions,
    address: Address,
    timeoutMs: number,
    untilMs: number,
  ): Promise<KafkaClient> {
    for (const pauseMs of HANDSHAKE_RETRY_MS) {
      const client = await nullOnError(
        KafkaClient.#handshake(connectOptions, address, timeoutMs, untilMs),
        ClosedWithoutResponse,
      );
      if (client !== null) return client;
      await connectOptions.clock.sleep(pauseMs);
    }
    return KafkaClient.#handshake(connectOptions, address, timeoutMs, untilMs);
  }

  static async #handshake(
    connectOptions: ConnectOptions,
    address: Address,
    timeoutMs: number,
    untilMs: number,
  ): Promise<KafkaClient> {
    if (connectOptions.open !== undefined)
      return new KafkaClient(connectOptions, address, await connectOptions.open(address, timeoutMs));
    const { security, lease, clientId = "kontiki-cli" } = connectOptions;
    const leftMs = () => Math.max(1, untilMs - connectOptions.clock.nowMs());
    const tls = security === undefined ? undefined : tlsOptionsFor(security, address.host);
    const options = {
      clientId,
      software: { name: "kontiki-cli", version: connectOptions.softwareVersion ?? VERSION, asksState: true },
      timeoutMs,
      ...(tls === undefined ? {} : { tls }),
      ...(security?.sasl == null ? {} : { login: security.sasl }),
    };
    let client: KafkaClient;
    try {
      const reused = (await lease?.take(address, timeoutMs, leftMs())) ?? null;
      if (reused !== null) return new KafkaClient(connectOptions, address, reused).#leased();
      client = new KafkaClient(
        connectOptions,
        address,
        await BrokerClient.open(connectOptions, address, options, leftMs()),
      );
    } catch (error) {
      throw toUserError(connectOptions, addressText(address), error);
    }
    try {
      await client.#withFaults(() => client.broker.logIn());
      if (client.speaks(MetadataRequest)) return client.#leased();
      throw errorFor(connectOptions, { code: "is-controller", where: addressText(address) });
    } catch (error) {
      client.close();
      throw error;
    }
  }

  #leased(): this {
    this.connectOptions.lease?.hold(this);
    return this;
  }

  /** Runs a request, and converts connection failures to UserErrors with a fault. */
  async #withFaults<T>(attempt: () => Promise<T>): Promise<T> {
    if (this.#isReturned) throw new Retriable(`the connection to ${addressText(this.address)} is closed`);
    try {
      const response = await attempt();
      this.connectOptions.onResponse?.(response);
      return response;
    } catch (error) {
      const where = addressText(this.address);
      if (error instanceof ConnectionLost && error.isRemote && this.#state?.isServing === false)
        throw errorFor(this.connectOptions, { code: "not-serving", where, troubles: this.#state.troubles });
      throw toUserError(this.connectOptions, where, error);
    }
  }

  /** Requests the broker's current state. Returns null if the broker does not report its state. */
  async reportedState(): Promise<ReportedState | null> {
    if (this.#state === null) return null;
    return (this.#state = await this.#withFaults(() => this.broker.state()));
  }

  /**
   * Whether the user is authorized for this cluster operation; true if the broker does not report it. Commands check
   * this before requesting optional details, so that the broker does not log a denial that the user did not cause.
   */
  async may(operation: "describe" | "describe-configs" | "alter" | "alter-configs"): Promise<boolean> {
    if (this.#state?.isServing === false || !this.speaks(DescribeClusterRequest)) return true;
    this.#authorizedOperations ??= this.ask(DescribeClusterRequest, DescribeClusterResponse, {
      includeClusterAuthorizedOperations: true,
    }).then((cluster) => cluster.clusterAuthorizedOperations);
    return isAuthorized(await this.#authorizedOperations, operation);
  }

  /**
   * Requests the metadata of brokers and topics, without auto-creating topics.
   * @param names the topics, or null for all topics
   * @param include "with-rights" also requests the user's authorized operations on each topic
   */
  metadata(names: readonly string[] | null, include?: "with-rights"): Promise<MetadataResponse> {
    return this.ask(MetadataRequest, MetadataResponse, (version) => ({
      topics: names?.map((name) => ({ name })) ?? null,
      allowAutoTopicCreation: false,
      includeTopicAuthorizedOperations: include === "with-rights" && version >= AUTHORIZED_OPERATIONS_SINCE,
    }));
  }

  /** Whether the broker supports this API in any version. */
  has(key: number): boolean {
    return this.broker.versions.has(key);
  }

  /** Whether the broker supports this API in a version that we support, too. */
  speaks<Q, QIn>(request: Message<Q, QIn>): boolean {
    return this.broker.versions.newest(request) !== null;
  }

  /**
   * Sends a request in the highest version that both sides support.
   * @param newest the highest version that the caller supports; defaults to the highest declared version
   * @throws UserError if the broker does not support the API, Retriable if the request times out
   */
  ask<Q, QIn extends object, R, RIn>(
    request: Message<Q, QIn>,
    response: Message<R, RIn>,
    value: QIn | ((version: number) => QIn),
    newest = request.versions[1],
  ): Promise<R> {
    return this.#withFaults(() => this.broker.request(request, response, value, newest));
  }

  /**
   * Sends a request of a Kontiki-specific API. ApiVersions does not list these APIs.
   * @returns null if the broker closes the connection, which means that it does not support the API
   */
  async askOwn<Q, QIn extends object, R, RIn>(
    request: Message<Q, QIn>,
    response: Message<R, RIn>,
    value: QIn,
    timeoutMs = this.timeoutMs,
    version = request.versions[1],
  ): Promise<R | null> {
    const { connection } = this.broker;
    return this.#withFaults(() =>
      connection.request(request, response, version, value, timeoutMs).catch((error: unknown) => {
        if (error instanceof ConnectionLost && error.isRemote) return null;
        throw error;
      }),
    );
  }

  /** Closes the connection or returns it to the pool. Repeated calls have no effect. */
  close(): void {
    this.#isReturned ||= this.connectOptions.lease?.giveBack(this) ?? false;
    if (!this.ended) this.broker.close();
  }
}

export function errorFor(
  { wording = faultText, aim = unchangedCommand }: ConnectOptions,
  fault: ConnectionFault,
  cause?: unknown,
): UserError {
  return new (classOf(fault))(wording(fault, aim), fault, { cause });
}

function unreachable(connectOptions: ConnectOptions, address: Address, cause: unknown): UserError {
  return errorFor(
    connectOptions,
    { code: "unreachable", where: addressText(address), why: errorMessage(cause) },
    cause,
  );
}

/** Converts a connection failure to a UserError. Any other error is returned unchanged. */
function toUserError(connectOptions: ConnectOptions, where: string, error: unknown): unknown {
  const { tls = null, sasl = null } = connectOptions.security ?? {};
  const fault = faultOf(error, where, { hasTls: tls !== null, hasLogin: sasl !== null });
  return fault === null ? error : errorFor(connectOptions, fault, error);
}
