/**
 * The connections of a ClusterClient: one for requests that any broker can serve, and one or more to each specific
 * broker. A closed connection is reopened on demand.
 */
import { CoalescedTask } from "../../platform/base/coalesced-task.js";
import { addressText } from "../../platform/world/host-port-format.js";
import type { ClusterMetadata } from "../connection/cluster-metadata.js";
import { Retriable, UserError } from "./errors.js";
import { type Address, errorFor, KafkaClient, type ConnectOptions } from "./kafka-client.js";

export interface Bootstrap {
  readonly connectOptions: ConnectOptions;
  readonly addresses: readonly Address[];
  /** The timeout of requests that any broker can serve. */
  readonly timeoutMs: number;
}

export class Connections {
  /** The current connection for requests that any broker can serve. */
  #any: KafkaClient | null;
  readonly #dialling = new CoalescedTask(() => this.#dialAny());
  /** When each address last failed or was avoided. The least recently failed address is tried first. */
  readonly #failedAtMs = new Map<string, number>();
  /** Open and pending connections, by broker id and connection index. */
  readonly #byBroker = new Map<string, Promise<KafkaClient>>();
  #isClosed = false;

  /** @param first an existing connection, which is used while it is open and which the caller must close */
  constructor(
    private readonly bootstrap: Bootstrap,
    private readonly metadata: ClusterMetadata,
    private readonly first: KafkaClient | null,
  ) {
    this.#any = first;
  }

  /** Returns a connection to any available broker. @throws Retriable if no broker responds */
  async any(): Promise<KafkaClient> {
    return this.#any?.ended === false ? this.#any : this.#dialling.run();
  }

  /** Makes `any` switch away from a broker. @param address defaults to the current broker */
  avoid(address = this.#any?.address): void {
    if (address === undefined) return;
    this.#markFailed(address);
    const isPresent = this.#any !== null && addressText(this.#any.address) === addressText(address);
    if (isPresent && this.metadata.brokers.size > 1) this.#any?.broker.connection.close();
  }

  /** Makes `any` switch to a broker. @throws Retriable */
  async prefer(address: Address): Promise<void> {
    const client = await this.toAddress(address, this.bootstrap.timeoutMs);
    if (this.#any !== this.first) this.#any?.close();
    this.#any = client;
    if (this.#isClosed) client.close();
  }

  /**
   * Returns a connection to a specific broker.
   * @param connectionIndex selects an independent connection, because a slow response delays all later ones
   * @throws Retriable
   */
  async toBroker(id: number, connectionIndex: number, timeoutMs: number): Promise<KafkaClient> {
    const key = `${id} ${connectionIndex}`;
    const known = this.#byBroker.get(key);
    const client = await known;
    if (client?.ended === false) return client;
    // Another caller has connected meanwhile.
    if (this.#byBroker.get(key) !== known) return this.toBroker(id, connectionIndex, timeoutMs);
    const address = this.metadata.brokers.get(id);
    this.#requireOpen();
    if (address === undefined) throw new Retriable(`broker ${id} is not available`);
    const connecting = this.toAddress(address, timeoutMs).then((next) => {
      if (client !== undefined) next.broker.connection.replaces(client.broker.connection);
      return next;
    });
    this.#byBroker.set(key, connecting);
    connecting.catch(() => this.#byBroker.delete(key));
    return connecting;
  }

  /**
   * Opens a connection that the caller must close. A broker advertised the address, so a failure is reported as a
   * problem with the advertised address instead of the user's bootstrap address.
   */
  async toAddress(address: Address, timeoutMs: number): Promise<KafkaClient> {
    const { connectOptions, addresses } = this.bootstrap;
    try {
      return await KafkaClient.connect(connectOptions, [address], timeoutMs);
    } catch (error) {
      const attempt =
        error instanceof UserError && error.fault?.code === "no-broker" ? error.fault.attempts[0] : undefined;
      if (attempt === undefined) throw error;
      throw errorFor(connectOptions, { code: "advertised", from: addressText(addresses[0] ?? address), attempt });
    }
  }

  close(): void {
    this.#isClosed = true;
    if (this.#any !== this.first) this.#any?.close();
    for (const connecting of this.#byBroker.values())
      connecting.then(
        (client) => client.close(),
        () => undefined,
      );
  }

  async #dialAny(): Promise<KafkaClient> {
    if (this.#any?.ended === false) return this.#any;
    this.#requireOpen();
    if (this.#any !== null) this.#markFailed(this.#any.address);
    const { connectOptions, addresses, timeoutMs } = this.bootstrap;
    const known = new Map(
      [...addresses, ...this.metadata.brokers.values()].map((address) => [addressText(address), address]),
    );
    const failedAtMs = (where: string) => this.#failedAtMs.get(where) ?? -1;
    const ordered = [...known].sort(([a], [b]) => failedAtMs(a) - failedAtMs(b)).map(([, address]) => address);
    this.#any = await KafkaClient.connect(connectOptions, ordered, timeoutMs);
    if (this.#isClosed) this.#any.close();
    return this.#any;
  }

  #markFailed(address: Address): void {
    this.#failedAtMs.set(addressText(address), this.bootstrap.connectOptions.clock.nowMs());
  }

  #requireOpen(): void {
    if (this.#isClosed) throw new UserError("the command has ended");
  }
}
