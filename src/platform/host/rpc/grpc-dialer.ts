/**
 * The client side of gRPC: one generic bidirectional method per name, with messages as bytes. A channel to an address
 * is shared by its streams and discarded at the first failure, since a new one resolves the name and connects
 * immediately, while grpc-js would wait for its own backoff. name-resolver.ts resolves names. Reconnecting is up to the
 * callers.
 */
import type { LookupAddress } from "node:dns";
import { isIP, type Socket } from "node:net";
import type * as grpc from "@grpc/grpc-js";
import { asBuffer } from "../../base/bytes.js";
import { addressText } from "../../world/host-port-format.js";
import { NetworkFault } from "../../world/network.js";
import type { RpcAddress, RpcEnd } from "../../world/rpc.js";
import { NO_HANDLERS, type RawStream } from "../../world/carrier-rpc.js";
import { HEAD_START_MS, unknownAmong } from "../network/connect-cached-address.js";
import { nameResolver as ownNames, type NameResolver } from "../network/name-resolver.js";
import { clearTimeout, setTimeout } from "../real-timers.js";
import { PING_EVERY_MS, watchSilence } from "./keepalive.js";
import { failedStream } from "./in-memory-stream-pair.js";
import { secureDialled } from "./grpc-tls-connect.js";
import type { RpcSecurity } from "./mutual-tls-authentication.js";

/** Timeouts for connecting and closing. */
const OPEN_MAX_MS = 3_000;
const CLOSE_MAX_MS = 3_000;

const MESSAGE_MAX_BYTES = 64 << 20;
/** The flow-control window: allows 20 MiB a second with a round trip of 200 ms. */
export const FLOW_WINDOW_BYTES = 4 << 20;

export const COMMON: grpc.ChannelOptions = {
  "grpc.max_receive_message_length": MESSAGE_MAX_BYTES,
  "grpc.max_send_message_length": MESSAGE_MAX_BYTES,
  "grpc.keepalive_time_ms": PING_EVERY_MS,
  "grpc.keepalive_timeout_ms": 0x7fffffff, // disabled, because keepalive.ts detects dead connections
  "grpc.keepalive_permit_without_calls": 0,
  "grpc-node.flow_control_window": FLOW_WINDOW_BYTES,
};

const CHANNEL: grpc.ChannelOptions = {
  ...COMMON,
  // Keeps two nodes in one process from sharing a connection, and makes each new channel reconnect.
  "grpc.use_local_subchannel_pool": 1,
  "grpc.enable_http_proxy": 0,
  "grpc.enable_retries": 0,
  "grpc.service_config_disable_resolution": 1,
};

/** No server implements this method. The call only shows the server that its data is arriving. */
const KEEPALIVE = "/kontiki.rpc.v1.Connection/Keepalive";

/** Our own URI scheme of targets, and the channel option with its resolver. */
const SCHEME = "kontiki";
const NAMES = "kontiki.names";
const UNRESOLVED = "kontiki: the name was not resolved";

interface NamesOption {
  readonly names: NameResolver;
  /** Resolves the name of an open channel again, since another host may have responded at the old address. */
  askAgain: () => void;
}

/**
 * Resolves names for grpc-js. It reports the last known addresses if DNS does not respond promptly, and then the
 * current ones. It resolves again whenever grpc-js asks, until a resolution failure ends the channel.
 */
class GrpcResolver implements grpc.experimental.Resolver {
  #turn = 0;
  #failed = false;
  #reported: readonly LookupAddress[] = [];
  readonly #names: NameResolver;

  constructor(
    readonly target: grpc.experimental.GrpcUri,
    readonly listener: grpc.experimental.ResolverListener,
    options: grpc.ChannelOptions,
  ) {
    const option = options[NAMES] as NamesOption; // set by GrpcDialer
    this.#names = option.names;
    option.askAgain = () => this.updateResolution();
  }

  static getDefaultAuthority(target: grpc.experimental.GrpcUri): string {
    return target.path;
  }

  updateResolution(): void {
    if (this.#failed) return;
    const turn = ++this.#turn;
    const { host = "", port = 0 } = grpcJs().experimental.splitHostPort(this.target.path) ?? {};
    const report = (found: readonly LookupAddress[]) => {
      if (turn !== this.#turn || unknownAmong(found, this.#reported).length === 0) return;
      this.#reported = found;
      const endpoints = found.map(({ address }) => ({ addresses: [{ host: address, port }] }));
      this.listener(grpcJs().experimental.statusOrFromValue(endpoints), {}, null, "");
    };
    const reportKnown = () => report(this.#names.known.of(host));
    const fail = (error: unknown) => {
      reportKnown();
      if (turn !== this.#turn || this.#reported.length > 0) return;
      this.#failed = true;
      const details = `${UNRESOLVED}: ${String(error)}`;
      this.listener(
        grpcJs().experimental.statusOrFromError({ code: grpcJs().status.UNAVAILABLE, details }),
        {},
        null,
        "",
      );
    };
    if (this.#reported.length === 0) setTimeout(reportKnown, HEAD_START_MS);
    this.#names.resolve(host).then(report, fail);
  }

  /** grpc-js may reuse the resolver after this call, when a long-idle channel becomes active. */
  destroy(): void {
    this.#turn++;
    this.#reported = [];
  }
}

let library: typeof grpc | null = null;

/** Loads grpc-js at its first use: that takes 50 ms, and a single node never needs it. */
export function grpcJs(): typeof grpc {
  if (library !== null) return library;
  const loaded = require("@grpc/grpc-js") as typeof grpc;
  loaded.experimental.registerResolver(SCHEME, GrpcResolver);
  loaded.setLogVerbosity(loaded.logVerbosity.NONE); // failures are returned as values
  return (library = loaded);
}

export const same = (bytes: Buffer) => bytes;

interface Channel {
  readonly client: grpc.Client;
  /** Why the connection failed, for causes that grpc-js cannot see. */
  failure: "untrusted" | "silent" | null;
  readonly names: NamesOption;
  streams: number;
  retired: boolean;
}

export class GrpcDialer {
  readonly #channels = new Map<string, Channel>();

  constructor(
    readonly names: NameResolver = ownNames,
    readonly security: RpcSecurity | null = null,
  ) {}

  open(to: RpcAddress, method: string): RawStream {
    const key = addressText(to);
    let channel = this.#channels.get(key);
    if (channel === undefined) {
      try {
        channel = this.#channel(to, isIP(to.host) === 0 ? `${SCHEME}:${key}` : key);
      } catch {
        return failedStream(to, "unreachable"); // thrown synchronously for an invalid address
      }
      this.#channels.set(key, channel);
    } else channel.names.askAgain();
    const used = channel;
    used.streams++;
    const call = used.client.makeBidiStreamRequest(`/${method}`, asBuffer, same);
    const failure = () => used.failure;
    return new ClientStream(to, call, failure, (failed) => {
      used.streams--;
      if (failed) this.#retire(key, used);
      if (used.retired && used.streams === 0) used.client.close();
    });
  }

  /** Certificates and trust are read for each channel, since they change while the node runs. */
  #channel(to: RpcAddress, target: string): Channel {
    const { security } = this;
    const dialling = security?.dialling(to.host) ?? null;
    const credentials = nodeCredentials(dialling !== null, async (socket) => {
      try {
        const connected =
          security === null || dialling === null
            ? { socket, secure: false }
            : await secureDialled(socket, security, { to, dialling, timeoutMs: OPEN_MAX_MS });
        watchConnection(channel, connected.socket);
        return connected;
      } catch (error) {
        if (error instanceof NetworkFault && error.code === "untrusted") channel.failure = "untrusted";
        throw error;
      }
    });
    const names: NamesOption = { names: this.names, askAgain: () => undefined };
    const client = new (grpcJs().Client)(target, credentials, { ...CHANNEL, [NAMES]: names });
    const channel: Channel = { client, failure: null, names, streams: 0, retired: false };
    return channel;
  }

  close(): void {
    for (const [key, channel] of [...this.#channels]) {
      this.#retire(key, channel);
      channel.client.close();
    }
  }

  #retire(key: string, channel: Channel): void {
    channel.retired = true;
    if (this.#channels.get(key) === channel) this.#channels.delete(key);
  }
}

type Connector = ReturnType<grpc.ChannelCredentials["_createSecureConnector"]>;

function watchConnection(channel: Channel, socket: Socket): void {
  if (channel.failure === "silent") channel.failure = null;
  const stop = watchSilence({
    counters: () => (socket.destroyed ? null : socket),
    acknowledge: () => {
      const { client, streams } = channel;
      if (streams === 0 || client.getChannel().getConnectivityState(false) !== grpcJs().connectivityState.READY) return;
      const deadline = Date.now() + OPEN_MAX_MS;
      client.makeUnaryRequest(KEEPALIVE, same, same, Buffer.alloc(0), { deadline }, () => undefined);
    },
    onSilent: () => {
      channel.failure = "silent";
      socket.destroy();
    },
  });
  socket.once("close", stop);
}

/** The credentials of one channel. grpc-js passes them each connected socket to secure. */
function nodeCredentials(isSecure: boolean, connect: Connector["connect"]): grpc.ChannelCredentials {
  class Credentials extends grpcJs().ChannelCredentials {
    override _isSecure = () => isSecure;
    override _equals = (other: grpc.ChannelCredentials): boolean => this === other;

    override _createSecureConnector(...[, , calls]: Parameters<grpc.ChannelCredentials["_createSecureConnector"]>) {
      return {
        connect,
        waitForReady: () => Promise.resolve(),
        getCallCredentials: () => calls ?? grpcJs().credentials.createEmpty(),
        destroy: () => undefined,
      } satisfies Connector;
    }
  }
  return new Credentials();
}

class ClientStream implements RawStream {
  handlers = NO_HANDLERS;
  #timer: NodeJS.Timeout;
  #established = false; // the server's first metadata has arrived
  #closing = false;
  #timedOut = false;
  #over = false;
  #aborted = false;

  constructor(
    readonly remote: RpcAddress,
    private readonly call: grpc.ClientDuplexStream<Uint8Array, Buffer>,
    private readonly failure: () => Channel["failure"],
    private readonly onOver: (failed: boolean) => void,
  ) {
    this.#timer = setTimeout(() => this.#giveUp(), OPEN_MAX_MS);
    call.on("metadata", () => {
      this.#established = true;
      if (!this.#closing) clearTimeout(this.#timer);
    });
    call.on("data", (message: Buffer) => {
      if (!this.#over && !this.#aborted) this.handlers.message(ownBytes(message));
    });
    call.on("error", () => undefined); // "status" reports the same
    call.on("status", (status: grpc.StatusObject) => this.#finish(status));
  }

  send(message: Uint8Array): void {
    if (this.#over || this.#closing) return;
    this.call.write(message, (error: Error | null | undefined) => {
      if (error === null || error === undefined) this.handlers.sent(message.length);
    });
  }

  close(): void {
    if (this.#over || this.#closing) return;
    this.#closing = true;
    this.call.end();
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => this.#giveUp(), CLOSE_MAX_MS);
  }

  abort(): void {
    this.#aborted = true;
    this.call.cancel();
  }

  #giveUp(): void {
    this.#timedOut = true;
    this.call.cancel();
  }

  #finish(status: grpc.StatusObject): void {
    if (this.#over) return;
    this.#over = true;
    clearTimeout(this.#timer);
    const end = this.#endOf(status);
    this.onOver(end !== "closed");
    if (!this.#aborted) this.handlers.ended(end);
  }

  #endOf(status: grpc.StatusObject): RpcEnd {
    if (status.code === grpcJs().status.OK) return "closed";
    if (this.#closing && this.#established) return "closed"; // closed by us, as intended
    // Takes precedence over failures at other addresses.
    if (!this.#established && this.failure() === "untrusted") return "untrusted";
    if (this.#timedOut) return "timed-out";
    if (this.#established) return this.failure() === "silent" ? "timed-out" : "reset";
    return dialEnd(status.details);
  }
}

/**
 * grpc-js reports the reason of a failed connection only as text. Its version is pinned, and tests check these texts.
 */
function dialEnd(details: string): RpcEnd {
  if (details.includes(UNRESOLVED)) return "unresolved";
  if (details.includes("ECONNREFUSED")) return "refused";
  if (details.includes("ETIMEDOUT") || /keepalive|deadline/i.test(details)) return "timed-out";
  if (/ECONNRESET|EPIPE|[Cc]onnection dropped|GOAWAY|RST_STREAM|Stream closed|socket hang up/.test(details))
    return "reset";
  // The session ended without an error before its first frame.
  if (details.includes("Last error: Failed to connect")) return "hung-up";
  return "unreachable"; // no route, or a live node that does not serve the method (yet)
}

/** Copies a small message that is a view into a large read buffer, so that the message does not retain the buffer. */
export function ownBytes(message: Buffer): Uint8Array {
  return message.byteLength * 2 >= message.buffer.byteLength ? message : new Uint8Array(message);
}
