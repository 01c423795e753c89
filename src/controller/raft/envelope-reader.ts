/**
 * Sends a long message in parts, with heartbeats in between. On a slow connection an entry of a MiB may take longer
 * than an election timeout: without heartbeats each such entry could start an election.
 *
 *     append, 1 MiB ──▶ part ── heartbeat ── part ── heartbeat ── … ── last part ──▶ append, 1 MiB
 */
import { concatBytes } from "../../platform/base/bytes.js";
import { decodeEnvelope, encodeEnvelope, MESSAGE_MAX_BYTES, WireError, type Envelope } from "./wire.js";

/** At half a megabit per second this takes about as long as the time between two heartbeats. */
export const PART_BYTES = 16 << 10;

type Part = Extract<Envelope, { readonly part: unknown }>["part"];
export type WholeEnvelope = Exclude<Envelope, { readonly part: unknown }>;

/** @param heartbeat  a heartbeat, to send between the parts */
export function* inParts(envelope: Uint8Array, heartbeat: Uint8Array): IterableIterator<Uint8Array> {
  for (let from = 0; from < envelope.length; from += PART_BYTES) {
    if (from > 0) yield heartbeat;
    const bytes = envelope.subarray(from, from + PART_BYTES);
    yield encodeEnvelope({ part: { last: from + PART_BYTES >= envelope.length, bytes } });
  }
}

/** Reassembles messages from several streams. */
export class EnvelopeReader<Stream extends object> {
  readonly #begun = new Map<Stream, { readonly parts: Uint8Array[]; bytes: number }>();

  /** @returns null until the last part; @throws WireError for invalid messages and parts */
  read(stream: Stream, bytes: Uint8Array): WholeEnvelope | null {
    const envelope = decodeEnvelope(bytes);
    if (!("part" in envelope)) return envelope;
    const whole = this.#add(stream, envelope.part);
    if (whole === null) return null;
    const message = decodeEnvelope(whole);
    if ("part" in message) throw new WireError("nested raft message fragment");
    return message;
  }

  forget(stream: Stream): void {
    this.#begun.delete(stream);
  }

  #add(stream: Stream, { last, bytes }: Part): Uint8Array | null {
    const begun = this.#begun.get(stream) ?? { parts: [], bytes: 0 };
    this.#begun.set(stream, begun);
    begun.parts.push(bytes);
    begun.bytes += bytes.length;
    if (begun.bytes > MESSAGE_MAX_BYTES) throw new WireError("the reassembled raft message is too large");
    if (!last) return null;
    this.#begun.delete(stream);
    return concatBytes(begun.parts);
  }
}
