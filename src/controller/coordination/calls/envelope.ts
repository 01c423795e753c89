/** Encodes broker-controller messages as a protobuf envelope (proto/controller.proto) around a msgpack body. */
import { Packr } from "msgpackr";
import { Reader, Writer } from "protobufjs/minimal";

export class WireError extends Error {
  override readonly name = "WireError";
}

/** The protobuf tags of the envelope's fields: field number and wire type. */
const ID = (1 << 3) | 0;
const KIND = (2 << 3) | 2;
const BODY = (3 << 3) | 2;
const packr = new Packr({ useRecords: false, variableMapSize: true, copyBuffers: true });

export function encodeCall<T extends { readonly kind: string }>(id: number, message: T): Uint8Array {
  const { kind, ...body } = message;
  return Writer.create().uint32(ID).uint32(id).uint32(KIND).string(kind).uint32(BODY).bytes(packr.pack(body)).finish();
}

/** Assumes that the body has the expected shape. The message's handler validates the content. @throws WireError */
export function decodeCall<T extends { readonly kind: string }>(
  bytes: Uint8Array,
): { readonly id: number; readonly message: T } {
  try {
    const read = readEnvelope(Reader.create(bytes));
    const body: unknown = packr.unpack(read.body);
    if (typeof body !== "object" || body === null) throw new WireError("the RPC message has no body");
    return { id: read.id, message: Object.assign(body, { kind: read.kind }) as unknown as T };
  } catch (error) {
    throw new WireError("the RPC message cannot be decoded", { cause: error });
  }
}

/** Reads the kind without decoding the body; null if the envelope is invalid. */
export function kindOf(bytes: Uint8Array): string | null {
  try {
    return readEnvelope(Reader.create(bytes)).kind;
  } catch {
    return null;
  }
}

function readEnvelope(reader: Reader): { readonly id: number; readonly kind: string; readonly body: Uint8Array } {
  const read = { id: 0, kind: "", body: new Uint8Array(0) as Uint8Array };
  while (reader.pos < reader.len) {
    const tag = reader.uint32();
    if (tag === ID) read.id = reader.uint32();
    else if (tag === KIND) read.kind = reader.string();
    else if (tag === BODY) read.body = reader.bytes();
    else reader.skipType(tag & 7);
  }
  return read;
}
