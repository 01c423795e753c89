/** A lazily decoded client request. */
import { APIS, type ApiName, type Messages } from "../../../protocol/wire/supported-apis.js";
import {
  decodeRequestHeader,
  decodeResponse,
  encodeRequestFrame,
  encodeResponseFrame,
  isFlexible,
  type RequestHeader,
} from "../../../protocol/wire/frame.js";
import { type Encoded, type Infer, type Message, ProtocolError, Reader } from "../../../protocol/wire/message.js";
import { LENGTH_BYTES } from "./lenient-frame-splitter.js";

/** A request, a response or a part of one, of any API. */
export interface Body {
  readonly [field: string]: unknown;
}

interface Api {
  readonly name: ApiName;
  readonly request: Message<Body, Body>;
  readonly response: Message<Body, Body>;
}

// The cast is safe, because every message is a struct.
const BY_KEY: ReadonlyMap<number, Api> = new Map(APIS.map((api) => [api.request.key, api as unknown as Api]));

/** @param frame a request without the length prefix */
export const apiKeyOf = (frame: Uint8Array): number => ((frame[0] ?? -1) << 8) | (frame[1] ?? -1);

export class LazyRequest {
  #body: Body | null | undefined;

  private constructor(
    /** The frame without the length prefix. Response frames passed to this class also omit it. */
    readonly frame: Uint8Array,
    readonly header: RequestHeader,
    private readonly messages: Api,
  ) {}

  /** Decodes the header. Returns null if it is malformed, or the API or version is unsupported. */
  static read(frame: Uint8Array): LazyRequest | null {
    const header = unlessMalformed(() => decodeRequestHeader(frame));
    const api = BY_KEY.get(header?.apiKey ?? -1);
    return header !== null && api?.request.speaks(header.apiVersion) === true
      ? new LazyRequest(frame, header, api)
      : null;
  }

  get api(): ApiName {
    return this.messages.name;
  }

  get version(): number {
    return this.header.apiVersion;
  }

  get bodyBytes(): Uint8Array {
    return this.frame.subarray(this.header.bytes);
  }

  /** The decoded body, or null if it is malformed. */
  get body(): Body | null {
    if (this.#body === undefined)
      this.#body = unlessMalformed(() => this.messages.request.decode(this.bodyBytes, this.version));
    return this.#body;
  }

  /** True for every request except Produce with acks=0. */
  get hasResponse(): boolean {
    if (this.api !== "Produce") return true;
    const acks = unlessMalformed(() => {
      const reader = new Reader(this.bodyBytes);
      const idBytes = isFlexible(this.header.apiKey, this.version) ? reader.uvarint() - 1 : reader.int16();
      reader.take(Math.max(0, idBytes));
      return reader.int16();
    });
    return acks !== 0;
  }

  /** Returns the typed body, or null if the request belongs to another API. */
  as<Name extends ApiName>(api: Name): Infer<Messages<Name>["request"]> | null {
    return api === this.api ? (this.body as Infer<Messages<Name>["request"]> | null) : null;
  }

  responseAs<Name extends ApiName>(api: Name, frame: Uint8Array): Infer<Messages<Name>["response"]> | null {
    return api === this.api ? (this.readResponse(frame) as Infer<Messages<Name>["response"]> | null) : null;
  }

  readResponse(frame: Uint8Array): Body | null {
    return unlessMalformed(() => decodeResponse(this.messages.response, this.version, frame).body);
  }

  /** Encodes the request with a different body. Like `respond` and `respondWith`, it includes the length prefix. */
  withBody(body: Body): Buffer {
    return Buffer.concat(encodeRequestFrame(this.messages.request, this.version, this.header, body));
  }

  respond(body: Body): Buffer {
    return this.respondWith(this.messages.response.encode(body, this.version));
  }

  respondWith(body: Encoded): Buffer {
    return Buffer.concat(encodeResponseFrame(this.header.apiKey, this.version, this.header.correlationId, body));
  }
}

export function withoutLength(frame: Buffer): Buffer {
  return frame.subarray(LENGTH_BYTES);
}

function unlessMalformed<T>(read: () => T): T | null {
  try {
    return read();
  } catch (error) {
    if (error instanceof ProtocolError) return null;
    throw error;
  }
}
