/**
 * Observes traffic between nodes as it is sent: follower fetches for the topic "t" and their responses, the outcomes of
 * ISR change requests, and pre-vote requests.
 */
import type { IsrOutcome } from "../../../../../src/controller/coordination/broker-facing-interface.js";
import { decodeCall } from "../../../../../src/controller/coordination/calls/envelope.js";
import {
  type ControllerResponse,
  SESSION,
} from "../../../../../src/controller/coordination/broker-controller-messages.js";
import { errorName, type ErrorName } from "../../../../../src/protocol/wire/errors.js";
import { decodeRequestHeader, decodeResponse, FrameSplitter } from "../../../../../src/protocol/wire/frame.js";
import { FetchRequest, FetchResponse } from "../../../../../src/protocol/wire/messages/01-fetch.js";
import { METHOD as RAFT } from "../../../../../src/controller/raft/wire.js";
import { decodeReport, type TailReport } from "../../../../../src/protocol/wire/internal/tail-replication-frames.js";
import { Reader } from "../../../../../src/protocol/wire/reader.js";
import { readRaftMessage } from "../../../../../src/testing/simulator/probes/decode-raft-message.js";
import type { Sent } from "../../../../../src/testing/sim-host/socket.js";
import { CLIENT } from "./client.js";
import { type Stage, TOPIC } from "./stage.js";

/** One follower's fetch request for the partition. */
export interface Asked {
  readonly follower: number;
  readonly leader: number;
  readonly epoch: number;
  readonly offset: number;
}

/** The leader's response to a follower's fetch. */
export interface Told {
  readonly follower: number;
  readonly leader: number;
  readonly error: ErrorName;
  readonly highWatermark: number;
  readonly diverging: { readonly epoch: number; readonly end: number } | null;
}

const FRAME_MAX_BYTES = 1 << 26;
const FETCH = 1;

export function wires({ sim, probes }: Stage) {
  const asked: Asked[] = [];
  const told: Told[] = [];
  const isrOutcomes: (IsrOutcome & { readonly leader: number | null; readonly to: number })[] = [];
  const preVotes: { readonly from: number; readonly to: number }[] = [];
  /** Keyed by stream and direction. */
  const splitters = new Map<string, FrameSplitter>();
  /** The versions of in-flight fetches, keyed by stream and correlation id. */
  const open = new Map<string, number>();

  const isOurs = (id: string) => probes.metadata.image.topic(TOPIC)?.id === id;
  const idOf = (machine: string) => Number(machine.slice(1));

  /** Leader epochs of the partition's slots, by stream and slot. */
  const slots = new Map<string, number>();
  const onReport = ({ stream, from, to }: Sent, { attached, synced }: TailReport) => {
    for (const { slot, topicId, leaderEpoch } of attached)
      if (isOurs(topicId)) slots.set(`${stream} ${slot}`, leaderEpoch);
    for (const { slot, end } of [...attached, ...synced]) {
      const epoch = slots.get(`${stream} ${slot}`);
      if (epoch !== undefined) asked.push({ follower: idOf(from), leader: idOf(to), epoch, offset: end });
    }
  };

  const onFrame = (sent: Sent, frame: Uint8Array) => {
    const { stream, dialler, from, to } = sent;
    const report = from === dialler ? decodeReport(frame) : null;
    if (report !== null) return onReport(sent, report);
    const view = new DataView(frame.buffer, frame.byteOffset, frame.length);
    if (from === dialler) {
      const { apiKey, apiVersion, correlationId, bytes } = decodeRequestHeader(frame);
      if (apiKey !== FETCH) return;
      open.set(`${stream} ${correlationId}`, apiVersion);
      for (const { topicId, partitions } of FetchRequest.read(new Reader(frame.subarray(bytes)), apiVersion).topics) {
        for (const { currentLeaderEpoch, fetchOffset } of partitions)
          if (isOurs(topicId))
            asked.push({
              follower: idOf(from),
              leader: idOf(to),
              epoch: currentLeaderEpoch,
              offset: Number(fetchOffset),
            });
      }
      return;
    }
    const key = `${stream} ${view.getInt32(0)}`;
    const version = open.get(key);
    if (version === undefined) return;
    open.delete(key);
    for (const { topicId, partitions } of decodeResponse(FetchResponse, version, frame).body.responses) {
      for (const {
        errorCode,
        highWatermark,
        divergingEpoch: { epoch, endOffset },
      } of partitions) {
        if (isOurs(topicId))
          told.push({
            follower: idOf(to),
            leader: idOf(from),
            error: errorName(errorCode),
            highWatermark: Number(highWatermark),
            diverging: endOffset < 0n ? null : { epoch, end: Number(endOffset) },
          });
      }
    }
  };

  sim.network.watch = (sent) => {
    const { kind, hello, bytes, from, to, dialler, stream } = sent;
    if (bytes === null || dialler === CLIENT || from.startsWith("z") || to.startsWith("z")) return 0;
    if (kind === "bytes") {
      const key = `${stream} ${from}`;
      const splitter = splitters.get(key) ?? new FrameSplitter(FRAME_MAX_BYTES);
      splitters.set(key, splitter);
      for (const frame of splitter.push(bytes)) onFrame(sent, frame);
    } else if (hello === RAFT) {
      if (readRaftMessage(bytes)?.kind === "pre-vote") preVotes.push({ from: idOf(from), to: idOf(to) });
    } else if (hello === SESSION && from !== dialler) {
      const { message } = decodeCall<ControllerResponse>(bytes);
      if (message.kind === "alter-isr")
        for (const outcome of message.outcomes) isrOutcomes.push({ leader: null, ...outcome, to: idOf(to) });
    }
    return 0;
  };
  return { asked, told, isrOutcomes, preVotes };
}
