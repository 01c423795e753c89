/** Records when a traced request passes each stage. Without a trace each stage only checks for null. */
import { NO_UUID } from "../../../platform/base/branded-id-types.js";
import type { MetadataImage } from "../../../controller/metadata/image-interfaces.js";
import { AppendTrace } from "../../replication/leader/append-trace.js";
import type { FetchedPartition } from "../../replication/request-types.js";
import type { Clock } from "../../../platform/world/clock.js";
import type { SessionPartition } from "../fetch/sessions.js";
import type { Reply } from "../reply.js";
import { slowest, stagesOf, type Marks, type Stages } from "./request-stage-durations.js";

export interface Client {
  readonly clientId: string | null;
  readonly host: string;
}

export interface TracedPartition {
  readonly topic: string;
  readonly partition: number;
}

/** A time, and the event loop's total busy time until then. */
export interface Moment {
  readonly ms: number;
  readonly busyMs: number;
}

const NOWHERE: TracedPartition = { topic: "", partition: -1 };

export class RequestTrace {
  readonly marks: { -readonly [mark in keyof Marks]: Marks[mark] };
  /** For the leader's part of a produce request. */
  readonly append: AppendTrace;
  /** The size of a produce request, or of a fetch's records. */
  bytes: number;
  /** How long the handler ran before its first wait. */
  ownMs = 0;
  /** The start of the measured interval: the request's arrival, or the end of a fetch's wait. */
  since: Moment;
  #read = { partition: NOWHERE, partitions: 0 };

  constructor(
    readonly clock: Pick<Clock, "nowMs">,
    readonly api: { readonly key: number; readonly client: Client; readonly bytes: number },
    came: Moment,
    readonly moment: () => Moment,
    readonly onEnd: (trace: RequestTrace, outcome: "left" | "unanswered") => void,
  ) {
    const begunMs = clock.nowMs();
    this.marks = {
      cameMs: came.ms,
      begunMs,
      foundMs: begunMs,
      respondedMs: Infinity,
      sentMs: Infinity,
      leftMs: Infinity,
    };
    this.append = new AppendTrace(clock);
    this.bytes = api.bytes;
    this.since = came;
  }

  /** The handler has returned a response, or a promise of one. */
  handled(): void {
    this.ownMs = this.clock.nowMs() - this.marks.begunMs;
  }

  /** A fetch begins to wait for records. */
  waits(): void {
    this.marks.foundMs = Infinity;
  }

  /** A fetch has found records, or its wait is over. */
  found(): void {
    this.since = this.moment();
    this.marks.foundMs = this.since.ms;
  }

  /** A fetch has read its records. */
  read(requested: readonly SessionPartition[], partitions: readonly FetchedPartition[], image: MetadataImage): void {
    let largestIndex = -1;
    this.bytes = 0;
    partitions.forEach(({ bytes }, i) => {
      if (bytes === 0) return;
      this.bytes += bytes;
      this.#read.partitions++;
      if (bytes > (partitions[largestIndex]?.bytes ?? 0)) largestIndex = i;
    });
    const one = requested[largestIndex];
    if (one === undefined) return;
    const topic = one.topicId === NO_UUID ? one.topic : (image.topicById(one.topicId)?.name ?? "");
    this.#read.partition = { topic, partition: one.partition };
  }

  /** The response is ready. Its `release` ends the trace. */
  onResponse(reply: Reply): Reply {
    this.marks.respondedMs = this.clock.nowMs();
    this.append.end();
    if (reply.parts.length === 0) {
      this.onEnd(this, "unanswered");
      return reply;
    }
    const release = () => {
      reply.release?.();
      this.marks.leftMs = this.clock.nowMs();
      this.onEnd(this, "left");
    };
    return { ...reply, release, trace: this };
  }

  /** The response is passed to the connection, after all earlier ones. */
  sent(): void {
    this.marks.sentMs = this.clock.nowMs();
  }

  /** The slowest partition of a produce, or the one with most records of a fetch, and the number of partitions. */
  get where(): { readonly partition: TracedPartition; readonly partitions: number; readonly follower: number } {
    const last = slowest(this.append.partitions);
    if (last === null) return { ...this.#read, follower: -1 };
    return { partition: last, partitions: this.append.partitions.length, follower: last.follower ?? -1 };
  }

  stages(nowMs: number): Stages {
    return stagesOf(this.marks, slowest(this.append.partitions), nowMs);
  }
}
