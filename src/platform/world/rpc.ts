/**
 * Named bidirectional streams of messages (bytes) between brokers and controllers: gRPC between processes, a
 * MessagePort between threads, a queue in the simulator. Messages arrive in order without duplicates, and are lost only
 * if the stream ends. Reconnects, backoff, keepalive and request matching belong to the callers.
 */
export interface Rpc {
  /**
   * Accepts streams that are opened to this role's address under `method`, for instance
   * "kontiki.raft.v1.Raft/Exchange".
   */
  serve(method: string, onStream: (stream: RpcStream) => void): void;
  /**
   * Never throws: a stream that cannot be opened ends with "refused", "unresolved", "unreachable", "timed-out",
   * "hung-up" or "untrusted".
   */
  open(to: RpcAddress, method: string): RpcStream;
}

export interface RpcAddress {
  readonly host: string;
  readonly port: number;
}

export type RpcEnd =
  | "closed"
  | "reset"
  | "refused"
  | "unresolved"
  | "unreachable"
  | "timed-out"
  /** The peer accepted the plaintext connection and closed it without responding. */
  | "hung-up"
  /** One of the two sides does not accept the other's certificate. */
  | "untrusted";

export interface RpcStream {
  /** The address of the other side, as the transport knows it; port 0 where it has none. */
  readonly remote: RpcAddress;
  /** Set the callbacks in the turn in which the stream was handed over. The receiver owns the message. */
  onMessage(callback: (message: Uint8Array) => void): void;
  /** Called once. Nothing is delivered afterwards. */
  onEnd(callback: (end: RpcEnd) => void): void;
  onDrain(callback: () => void): void;
  /**
   * Queues a message; `message` must not change afterwards. False: the queue is above its high watermark, wait for
   * onDrain.
   */
  send(message: Uint8Array): boolean;
  queuedBytes(): number;
  /** Sends what is queued, then closes: the other side sees "closed". */
  close(): void;
}
