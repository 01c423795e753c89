/**
 * What the founder and another node say to each other, and the line that carries it.
 *
 *     founder   greeting          plan                 confirm             founded
 *     node               survey          stored, built          confirmed           done
 *
 * The founder speaks first, so that a survey, which has credentials, goes to nothing else. Either side may refuse at
 * any time. What a node has said counts only while its line is open.
 */
import { decodeCall, encodeCall, WireError } from "../../../controller/coordination/calls/envelope.js";
import { sealed, unsealed } from "../../../controller/raft/store/store-format.js";
import { concatBytes } from "../../../platform/base/bytes.js";
import type { NodeId, Uuid } from "../../../platform/base/ids.js";
import type { RpcEnd, RpcStream } from "../../../platform/world/rpc.js";
import { TakeoverRefused, type NodeBuilt, type NodeSurvey, type Refusal } from "../types.js";
import type { Agreement } from "./agreement.js";

export const METHOD = "kontiki.takeover.v1.Takeover/Gather";
export const PART_BYTES = 1 << 20;
/** A survey takes about 50 bytes for a segment, 150 for a log and 100 for a partition of the cluster. */
const MESSAGE_MAX_BYTES = 256 << 20;
/** How long a node that has refused stays to tell the others. */
export const TELL_MS = 5_000;

export interface Greeting {
  readonly kind: "greeting";
  readonly nodeId: NodeId;
  readonly build: string;
  /** Null if the founder has no folder of Kafka's. */
  readonly clusterId: string | null;
  readonly without: readonly NodeId[];
  /** The plan by which it has founded the cluster already. */
  readonly founded: Uuid | null;
}

/** @see Agreement for `digest` and `attempt` */
export interface Surveyed {
  readonly kind: "survey";
  readonly survey: NodeSurvey;
  readonly digest: string;
  readonly attempt: number;
  readonly acceptLoss?: readonly string[];
}

export type Message =
  | Greeting
  | Surveyed
  | { readonly kind: "waiting"; readonly text: string }
  | { readonly kind: "plan"; readonly agreement: Agreement }
  | { readonly kind: "stored"; readonly agreementId: Uuid }
  | { readonly kind: "built"; readonly agreementId: Uuid; readonly built: NodeBuilt }
  | { readonly kind: "confirm" | "confirmed"; readonly round: number }
  | { readonly kind: "founded"; readonly agreementId: Uuid }
  /** The node knows the end, whichever it is. */
  | { readonly kind: "done"; readonly nodeId: NodeId }
  /** Another line has come with this node's id. A node that still hears this has a double. */
  | { readonly kind: "replaced"; readonly by: string }
  | { readonly kind: "refused"; readonly nodeId: NodeId; readonly refusals: readonly Refusal[] };

export class Line {
  /** Null while it is open. */
  end: RpcEnd | null = null;
  readonly #received: Message[] = [];
  #wake: () => void = () => undefined;

  private constructor(
    /** The host at the other side. */
    readonly remote: string,
    readonly send: (message: Message) => void,
    private readonly hangUp: () => void,
  ) {}

  /** Whatever is not a message of ours closes the line. */
  static over(stream: RpcStream, maxBytes = MESSAGE_MAX_BYTES): Line {
    const send = (message: Message) => {
      for (const part of inParts(message, maxBytes)) stream.send(part);
    };
    const line = new Line(stream.remote.host, send, () => stream.close());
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

  /** Between the founder and its own node, without the network. */
  static pair(): readonly [Line, Line] {
    const towards = (other: () => Line) =>
      new Line(
        "this machine",
        (message) => other().#receive(message),
        () => other().#ended("closed"),
      );
    const ends: readonly [Line, Line] = [towards(() => ends[1]), towards(() => ends[0])];
    return ends;
  }

  /** For one caller at a time. @returns null once the line has ended and all was read */
  async next(): Promise<Message | null> {
    while (this.#received.length === 0 && this.end === null)
      await new Promise<void>((resolve) => (this.#wake = resolve));
    return this.#received.shift() ?? null;
  }

  /** Drops what still comes. */
  async ended(): Promise<void> {
    while ((await this.next()) !== null);
  }

  /** What was sent before still arrives. */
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
    throw new TakeoverRefused([{ code: "too-large", message: text }]);
  }
  for (let at = 0; at < bytes.length; at += PART_BYTES) {
    const mark = at + PART_BYTES < bytes.length ? MORE : LAST;
    yield concatBytes([Uint8Array.of(mark), bytes.subarray(at, at + PART_BYTES)]);
  }
}

/** With a checksum, for lines and files. */
export function pack<T extends { readonly kind: string }>(value: T): Uint8Array {
  return sealed(encodeCall(0, value));
}

/** @returns null if `pack` has not made these bytes */
export function unpack<T extends { readonly kind: string }>(bytes: Uint8Array): T | null {
  const body = unsealed(bytes);
  try {
    return body === null ? null : decodeCall<T>(body).message;
  } catch (error) {
    if (error instanceof WireError) return null;
    throw error;
  }
}
