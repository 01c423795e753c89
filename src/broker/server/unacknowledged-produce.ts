/** Recognizes a Produce request with acks=0 that has not begun. */
import { decodeRequestHeader, ProtocolError } from "../../protocol/wire/frame.js";
import { ProduceRequest } from "../../protocol/wire/messages/00-produce.js";
import { Reader } from "../../protocol/wire/reader.js";
import type { RequestReservation } from "./memory/request-reservation.js";

export function isUnacknowledged({ apiKey, frame, elementsMax }: RequestReservation): boolean {
  if (apiKey !== ProduceRequest.key) return false;
  try {
    const { apiVersion, bytes } = decodeRequestHeader(frame);
    const reader = new Reader(frame.subarray(bytes), elementsMax);
    return ProduceRequest.speaks(apiVersion) && ProduceRequest.read(reader, apiVersion).acks === 0;
  } catch (error) {
    if (error instanceof ProtocolError) return false;
    throw error;
  }
}
