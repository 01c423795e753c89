/**
 * Rpc streams between a role and a hub in another thread, over one MessagePort: the role's end (PortCarrier) and the
 * hub's (attachPort).
 */
import type { MessagePort } from "node:worker_threads";
import { unreachable } from "../../base/assert.js";
import type { RpcAddress, RpcEnd } from "../../world/rpc.js";
import { type Carrier, NO_HANDLERS, type RawStream, type Served } from "../../world/carrier-rpc.js";
import { failedStream } from "./in-memory-stream-pair.js";

/** Stream ids are positive for streams that the role opened, and negative for streams that it accepted. */
type ToHub =
  | { readonly kind: "serve" | "stop"; readonly method: string }
  | { readonly kind: "open"; readonly id: number; readonly to: RpcAddress; readonly method: string }
  | { readonly kind: "message"; readonly id: number; readonly message: Uint8Array }
  | { readonly kind: "close" | "abort"; readonly id: number };

type ToRole =
  | { readonly kind: "accepted"; readonly id: number; readonly method: string; readonly remote: RpcAddress }
  | { readonly kind: "message"; readonly id: number; readonly message: Uint8Array }
  /** The hub has sent this many bytes. Reported before the stream's next message, or at `REPORT_AT_BYTES`. */
  | { readonly kind: "sent"; readonly id: number; readonly bytes: number }
  | { readonly kind: "ended"; readonly id: number; readonly end: RpcEnd };

/**
 * Copies each message to its own buffer, which is then transferred. Node would otherwise clone the whole pooled buffer.
 */
function post<Message extends ToHub | ToRole>(port: MessagePort, event: Message): void {
  if (event.kind !== "message") return port.postMessage(event);
  const message = new Uint8Array(event.message);
  port.postMessage({ ...event, message }, [message.buffer]);
}

// The broker's or controller's end of the port.

export class PortCarrier implements Carrier {
  readonly #served = new Map<string, (stream: RawStream) => void>();
  readonly #streams = new Map<number, PortStream>();
  #opened = 0;
  #closed = false;

  constructor(private readonly port: MessagePort) {
    port.on("message", (event: ToRole) => this.#on(event));
    port.on("close", () => this.#end());
  }

  serve(method: string, onStream: (stream: RawStream) => void): Served {
    this.#served.set(method, onStream);
    post(this.port, { kind: "serve", method });
    return {
      stop: () => {
        this.#served.delete(method);
        post(this.port, { kind: "stop", method });
      },
    };
  }

  open(to: RpcAddress, method: string): RawStream {
    if (this.#closed) return failedStream(to, "unreachable");
    const id = ++this.#opened;
    post(this.port, { kind: "open", id, to, method });
    return this.#stream(id, to);
  }

  /** Closes the port, which makes the hub abort all of its streams. */
  close(): void {
    this.port.close();
  }

  #stream(id: number, remote: RpcAddress): PortStream {
    const stream = new PortStream(this.port, id, remote);
    this.#streams.set(id, stream);
    return stream;
  }

  #on(event: ToRole): void {
    if (event.kind === "accepted") {
      const serve = this.#served.get(event.method);
      if (serve === undefined) return post(this.port, { kind: "abort", id: event.id });
      return serve(this.#stream(event.id, event.remote));
    }
    const stream = this.#streams.get(event.id);
    if (stream === undefined) return;
    switch (event.kind) {
      case "message":
        return stream.handlers.message(event.message);
      case "sent":
        return stream.handlers.sent(event.bytes);
      case "ended":
        this.#streams.delete(event.id);
        return stream.handlers.ended(event.end);
      default:
        return unreachable(event);
    }
  }

  #end(): void {
    this.#closed = true;
    const streams = [...this.#streams.values()];
    this.#streams.clear();
    for (const stream of streams) stream.handlers.ended("reset");
  }
}

class PortStream implements RawStream {
  handlers = NO_HANDLERS;

  constructor(
    private readonly port: MessagePort,
    private readonly id: number,
    readonly remote: RpcAddress,
  ) {}

  send(message: Uint8Array): void {
    post(this.port, { kind: "message", id: this.id, message });
  }

  close(): void {
    post(this.port, { kind: "close", id: this.id });
  }

  abort(): void {
    post(this.port, { kind: "abort", id: this.id });
  }
}

// The hub's end of the port.

/** Far below a queue's watermarks, and far above the size of a heartbeat. */
const REPORT_AT_BYTES = 64 * 1024;

/**
 * @param onGone called once when the port closes
 * @returns a function that detaches the port
 */
export function attachPort(carrier: Carrier, port: MessagePort, onGone: () => void): () => void {
  const served = new Map<string, Served>();
  const streams = new Map<number, RawStream>();
  let accepted = 0;
  let gone = false;

  const join = (id: number, stream: RawStream) => {
    let sentBytes = 0; // batched, because a report per message would wake the other thread on every request
    const report = () => {
      if (sentBytes > 0) post(port, { kind: "sent", id, bytes: sentBytes });
      sentBytes = 0;
    };
    streams.set(id, stream);
    stream.handlers = {
      isRelay: true,
      message(message) {
        report();
        post(port, { kind: "message", id, message });
      },
      sent(bytes) {
        sentBytes += bytes;
        if (sentBytes >= REPORT_AT_BYTES) report();
      },
      ended(end) {
        streams.delete(id);
        post(port, { kind: "ended", id, end });
      },
    };
  };
  const on = (event: ToHub) => {
    switch (event.kind) {
      case "serve":
        served.set(
          event.method,
          carrier.serve(event.method, (stream) => {
            const id = --accepted;
            post(port, { kind: "accepted", id, method: event.method, remote: stream.remote });
            join(id, stream);
          }),
        );
        return;
      case "stop":
        served.get(event.method)?.stop();
        served.delete(event.method);
        return;
      case "open":
        return join(event.id, carrier.open(event.to, event.method));
      case "message":
        return streams.get(event.id)?.send(event.message);
      case "close":
        return streams.get(event.id)?.close();
      case "abort": {
        const stream = streams.get(event.id);
        streams.delete(event.id);
        return stream?.abort();
      }
      default:
        return unreachable(event);
    }
  };
  const end = () => {
    if (gone) return;
    gone = true;
    for (const one of served.values()) one.stop();
    for (const stream of [...streams.values()]) stream.abort();
    streams.clear();
    port.close();
    onGone();
  };
  port.on("message", on);
  port.on("close", end);
  return end;
}
