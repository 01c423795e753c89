/**
 * An in-memory stream between a node's broker and controller. Messages are copied, because the receiver owns them, as
 * with any other transport.
 */
import type { RpcAddress, RpcEnd } from "../../world/rpc.js";
import { NO_HANDLERS, type RawStream } from "../../world/carrier-rpc.js";
import { setImmediate } from "../real-timers.js";

export function streamPair(
  openerSees: RpcAddress,
  serverSees: RpcAddress,
): { readonly opener: RawStream; readonly server: RawStream } {
  const opener = new PairEnd(openerSees);
  const server = new PairEnd(serverSees);
  opener.other = server;
  server.other = opener;
  return { opener, server };
}

/** A stream that could not be opened. */
export function failedStream(to: RpcAddress, end: RpcEnd): RawStream {
  const stream = new PairEnd(to);
  stream.end(end);
  return stream;
}

class PairEnd implements RawStream {
  handlers = NO_HANDLERS;
  other: PairEnd | null = null;
  #done = false;
  /** Messages that wait for a later turn. A relayed message must not overtake them. */
  #deferred = 0;

  constructor(readonly remote: RpcAddress) {}

  /**
   * A role in this thread receives the message in a later turn, so that it is not re-entered. A role in another thread
   * receives it immediately: the broker can then replay a metadata batch while the controller replays the same batch.
   * In both cases, `sent` is called in a later turn, so that back-pressure limits how much is sent in one turn.
   */
  send(message: Uint8Array): void {
    const { length } = message;
    const reportSent = (): void => {
      if (!this.#done) this.handlers.sent(length);
    };
    if (this.#deferred === 0 && this.other?.handlers.isRelay === true) {
      this.other.take(message);
      setImmediate(reportSent);
      return;
    }
    const copy = new Uint8Array(message);
    this.#deferred++;
    setImmediate(() => {
      reportSent(); // may send more, which must stay behind this message
      this.#deferred--;
      this.other?.take(copy);
    });
  }

  close(): void {
    this.end("closed");
    setImmediate(() => this.other?.end("closed")); // after messages in flight
  }

  abort(): void {
    this.#done = true;
    this.other?.end("reset");
  }

  /** Reported in a later turn, in order with the messages. */
  end(end: RpcEnd): void {
    setImmediate(() => {
      if (this.#done) return;
      this.#done = true;
      this.handlers.ended(end);
    });
  }

  take(message: Uint8Array): void {
    if (!this.#done) this.handlers.message(message);
  }
}
