/** A partition that copied or restored batches are appended to. Requests are not retried. */
import { readBatchHeader, splitBatches, type BatchHeader } from "../../protocol/records/batch.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { UserError, Retriable } from "../../client/cluster/errors.js";
import { partitionKey } from "../../client/cluster/topic-partition.js";
import { isCopied, skip, SPAN_MAX } from "./convert-fetched-batches.js";
import {
  appendCopied,
  fetchCommitted,
  fetchError,
  type Extent,
  NoDiskSpace,
  type PartitionRef,
} from "./fetch-and-append-requests.js";
import type { DiskSpaceGate } from "./disk-space-gate.js";
import type { ClusterClient } from "../../client/cluster/cluster-client.js";
import { errorOf, grantAdvice, permissionOn } from "../../client/cluster/error-responses.js";
import { isRemote, notDownloaded } from "../../client/admin/list-offsets.js";
import { deleteRecords } from "../../client/admin/topics.js";

/** Limits the offsets that one append skips, because every `SPAN_MAX` offsets roll a segment in the target. */
const SKIP_MAX = 16 * SPAN_MAX;
const PROBE_BYTES = 64 * 1024;
const DELETE_MS = 10_000;

export class TargetLog {
  readonly key: string;

  /**
   * @param origin the origin mark for appended batches
   * @param gate makes appends wait for disk space, and throw Stopped after a stop signal
   */
  constructor(
    readonly side: ClusterClient,
    readonly partitionRef: PartitionRef,
    readonly origin: number,
    readonly connectionIndex = 0,
    readonly gate: DiskSpaceGate | null = null,
  ) {
    this.key = partitionKey(partitionRef);
  }

  #atLeader<T>(command: (leader: KafkaClient) => Promise<T>): Promise<T> {
    return this.side.atLeader(this.partitionRef, command, this.connectionIndex);
  }

  /** Whether a batch with this log's origin mark ends at `offset`. */
  async isCopiedAt(offset: number, { start }: Extent): Promise<boolean> {
    const [header] = offset < start ? [] : await this.#headers(offset);
    return header !== undefined && header.lastOffset === offset && isCopied(header, this.origin);
  }

  /** Advances the log over the offsets [from, to) without adding records. */
  async skip({ from, to }: { readonly from: number; readonly to: number }): Promise<void> {
    for (let end = from; end < to; end += SKIP_MAX)
      await this.append(skip({ from: end, to: Math.min(to, end + SKIP_MAX) }, this.origin).batches);
  }

  /** @param records null only queries the log's offsets */
  async append(records: Uint8Array | null): Promise<Extent> {
    const { gate, partitionRef } = this;
    const send = () =>
      this.#atLeader(async (leader) => {
        const [outcome = new Retriable("no response")] = await appendCopied(leader, [{ ...partitionRef, records }]);
        if (outcome instanceof NoDiskSpace) gate?.announce(outcome);
        if (outcome instanceof UserError) throw outcome;
        return outcome;
      });
    gate?.throwIfStopped();
    return gate === null || records === null ? send() : gate.pass(partitionRef, records.length, send);
  }

  /** Fetches batch headers from `offset`. Returns none inside an open transaction, which a copy never writes. */
  #headers(offset: number): Promise<readonly BatchHeader[]> {
    return this.#atLeader(async (leader) => {
      const limits = { maxWaitMs: 0, maxBytes: PROBE_BYTES };
      const fetched = (await fetchCommitted(leader, [{ ...this.partitionRef, offset }], limits)).get(this.key);
      const error = fetched === undefined ? null : fetchError(leader, this.partitionRef, fetched);
      if (error !== null) throw error;
      if (fetched === undefined || fetched.highWatermark <= offset)
        throw new Retriable(`${this.key} does not serve offset ${offset} yet`);
      const bytes = fetched.records ?? new Uint8Array(0);
      if (bytes.length === 0 && (await isRemote(leader, this.partitionRef, offset)))
        throw notDownloaded(this.partitionRef, offset);
      return splitBatches(bytes).spans.map(({ position }) => readBatchHeader(bytes, position));
    });
  }

  async hasRecords(extent: Extent): Promise<boolean> {
    return (await this.firstRecords(extent)) !== null;
  }

  /** Returns the first batch with records, null if there is none, or undefined if it is in an open transaction. */
  async firstRecords({ start, end }: Extent): Promise<BatchHeader | null | undefined> {
    for (let at = start; at < end;) {
      const headers = await this.#headers(at);
      const last = headers.at(-1);
      const found = headers.find((one) => !one.control && one.recordCount > 0);
      if (last === undefined || found !== undefined) return found;
      at = last.lastOffset + 1;
    }
    return null;
  }

  /**
   * Raises the log start offset with DeleteRecords. If that is rejected, the log keeps its leading offsets, which
   * consumers skip if they have no records.
   */
  raiseStart(to: number, warn: (text: string) => void): Promise<void> {
    return this.#atLeader(async (leader) => {
      const [{ error }] = await deleteRecords(leader, [{ ...this.partitionRef, offset: to }], { timeoutMs: DELETE_MS });
      if (error === "NONE" || error === "POLICY_VIOLATION") return; // POLICY_VIOLATION means cleanup.policy=compact
      if (error !== "TOPIC_AUTHORIZATION_FAILED") throw errorOf(`the log start offset of ${this.key}`, { error });
      const advice = grantAdvice(permissionOn(leader, { topic: this.partitionRef.topic }, "delete"));
      warn(`${this.key}: the target's earliest offset cannot be raised to ${to}${advice}`);
    });
  }
}
