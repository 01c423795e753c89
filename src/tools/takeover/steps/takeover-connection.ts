/**
 * The messages between the takeover's coordinator and a node, and the connection that carries them.
 *
 *     coordinator   greeting          plan                 confirm             founded
 *     node                   survey          stored, built          confirmed           done
 *
 * The coordinator identifies itself first, so that the scan results, which contain credentials, are not sent to the
 * wrong process. Either side may reject the takeover at any time. A node's messages are valid only while its connection
 * is open.
 */
import { decodeCall, encodeCall, WireError } from "../../../controller/coordination/calls/envelope.js";
import { sealed, unsealed } from "../../../controller/raft/store/store-format.js";
import { concatBytes } from "../../../platform/base/bytes.js";
import type { NodeId, Uuid } from "../../../platform/base/branded-id-types.js";
import type { RpcEnd, RpcStream } from "../../../platform/world/rpc.js";
import { TakeoverRejected, type NodeBuilt, type NodeInventory, type Rejection } from "../types.js";
import type { Agreement } from "./agreed-plan.js";

export const METHOD = "kontiki.takeover.v1.Takeover/Gather";
export const PART_BYTES = 1 << 20;
/** A node's scan results take about 50 bytes per segment, 150 per log, and 100 per partition in the cluster. */
const MESSAGE_MAX_BYTES = 256 << 20;
/** How long a node waits to deliver its rejection or the outcome to other nodes. */
export const TELL_MS = 5_000;

export interface Greeting {
  readonly kind: "greeting";
  readonly nodeId: NodeId;
  readonly build: string;
  /** Null if the coordinator has no Kafka directory. */
  readonly clusterId: string | null;
  readonly without: readonly NodeId[];
  /** The id of the plan with which the coordinator has already bootstrapped the cluster, if any. */
  readonly founded: Uuid | null;
}

/** @see Agreement for `digest` and `attempt` */
export interface NodeScanReport {
  readonly kind: "survey";
  readonly survey: NodeInventory;
  readonly digest: string;
  readonly attempt: number;
  readonly acceptLoss?: readonly string[];
}

export type Message =
  | Greeting
  | NodeScanReport
  | { readonly kind: "waiting"; readonly text: string }
  | { readonly kind: "plan"; readonly agreement: Agreement }
  | { readonly kind: "stored"; readonly agreementId: Uuid }
  | { readonly kind: "built"; readonly agreementId: Uuid; readonly built: NodeBuilt }
  | { readonly kind: "confirm" | "confirmed"; readonly round: number }
  | { readonly kind: "founded"; readonly agreementId: Uuid }
  /** The node acknowledges the outcome, whether success or rejection. */
  | { readonly kind: "done"; readonly nodeId: NodeId }
  /** Another connection has claimed this node's id. If the node is alive to receive this, the id is duplicated. */
  | { readonly kind: "replaced"; readonly by: string }
  | { readonly kind: "refused"; readonly nodeId: NodeId; readonly refusals: readonly Rejection[] };

export class TakeoverConnection {
  /** Why the connection ended, or null while it is open. */
  end: RpcEnd | null = null;
  readonly #received: Message[] = [];
  #wake: () => void = () => undefined;

  private constructor(
    /** The peer's host. */
    readonly remote: string,
    readonly send: (message: Message) => void,
    private readonly hangUp: () => void,
  ) {}

  /** Wraps an RPC stream. Any invalid message closes the connection. */
  static over(stream: RpcStream, maxBytes = MESSAGE_MAX_BYTES): TakeoverConnection {
    const send = (message: Message) => {
      for (const part of inParts(message, maxBytes)) stream.send(part);
    };
    const line = new TakeoverConnection(stream.remote.host, send, () => stream.close());
    let parts: Uint8Array[] = [];
    let bytes = 0;
    stream.onMessage((part) => {
      parts.push(part.subarray(1));
      bytes += part.length - 1;
      if (bytes > maxBytes || (part[0] !== MORE && part[0] !== LAST)) return line.close();
      if (part[0] === MORE) return;
      const message = unpack<Message>(concatBytes(parts));
      [parts, bytes] = [[], 0];
      if (message === null) line.close();
      else line.#receive(message);
    });
    stream.onDrain(() => undefined);
    stream.onEnd((end) => line.#ended(end));
    return line;
  }

  /** Creates an in-process connection between the coordinator and its own node. */
  static pair(): readonly [TakeoverConnection, TakeoverConnection] {
    const towards = (other: () => TakeoverConnection) =>
      new TakeoverConnection(
        "this machine",
        (message) => other().#receive(message),
        () => other().#ended("closed"),
      );
    const ends: readonly [TakeoverConnection, TakeoverConnection] = [towards(() => ends[1]), towards(() => ends[0])];
    return ends;
  }

  /** Supports one caller at a time. @returns null once the connection has closed and all messages are read */
  async next(): Promise<Message | null> {
    while (this.#received.length === 0 && this.end === null)
      await new Promise<void>((resolve) => (this.#wake = resolve));
    return this.#received.shift() ?? null;
  }

  /** Waits for the connection to close, discarding incoming messages. */
  async ended(): Promise<void> {
    while ((await this.next()) !== null);
  }

  /** Messages that were already sent are still delivered. */
  close(): void {
    if (this.end !== null) return;
    this.#ended("closed");
    this.hangUp();
  }

  #receive(message: Message): void {
    if (this.end === null) this.#received.push(message);
    this.#wake();
  }

  #ended(end: RpcEnd): void {
    this.end ??= end;
    this.#wake();
  }
}

const MORE = 1;
const LAST = 2;

function* inParts(message: Message, maxBytes: number): Generator<Uint8Array> {
  const bytes = pack(message);
  if (bytes.length > maxBytes) {
    const sizes = `${Math.ceil(bytes.length / 2 ** 20)} MiB, but nodes exchange at most ${maxBytes / 2 ** 20} MiB`;
    const text = `the takeover's "${message.kind}" message is ${sizes}: delete topics or segments that are not needed, or use \`kontiki copy\``;
    throw new TakeoverRejected([{ code: "too-large", message: text }]);
  }
  for (let at = 0; at < bytes.length; at += PART_BYTES) {
    const mark = at + PART_BYTES < bytes.length ? MORE : LAST;
    yield concatBytes([Uint8Array.of(mark), bytes.subarray(at, at + PART_BYTES)]);
  }
}

/** Serializes a value with a checksum, for connections and files. */
export function pack<T extends { readonly kind: string }>(value: T): Uint8Array {
  return sealed(encodeCall(0, value));
}

/** @returns null if the bytes are not valid output of `pack` */
export function unpack<T extends { readonly kind: string }>(bytes: Uint8Array): T | null {
  const body = unsealed(bytes);
  try {
    return body === null ? null : decodeCall<T>(body).message;
  } catch (error) {
    if (error instanceof WireError) return null;
    throw error;
  }
}
