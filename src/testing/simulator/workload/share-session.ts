/**
 * A share session with one broker, which sends requests and records them in the history. The session ends at the first
 * top-level error or lost response.
 */
import { errorName } from "../../../protocol/wire/errors.js";
import { ShareFetchRequest, ShareFetchResponse } from "../../../protocol/wire/messages/78-share-fetch.js";
import {
  ShareAcknowledgeRequest,
  ShareAcknowledgeResponse,
} from "../../../protocol/wire/messages/79-share-acknowledge.js";
import type { Partition } from "../oracle/client-operation-types.js";
import {
  type Acknowledgement,
  type AcquiredRecord,
  type Delivery,
  type ShareGroup,
  ACKNOWLEDGE_TYPES,
} from "../oracle/share-history.js";
import { byTopic, indexesByTopic } from "./request-building-helpers.js";
import type { ClientProcess } from "./client-context.js";
import { type RequestResult, type BrokerLink, outcomeIn } from "./broker-link.js";
import { readAll } from "./decode-fetched-records.js";

/** The acknowledgements for each partition, in ascending offset order. */
export type AcknowledgementsByPartition = ReadonlyMap<Partition, Acknowledgement["records"]>;

export interface FetchLimits {
  readonly maxWaitMs: number;
  readonly maxBytes: number;
  readonly maxRecords: number;
  readonly batchSize: number;
  readonly shareAcquireMode: number;
}

export interface Fetched {
  readonly deliveries: readonly Delivery[];
  /** Some partition had an error. */
  readonly isStale: boolean;
}

interface Responses<P> {
  readonly errorCode: number;
  readonly responses: readonly { readonly topicId: string; readonly partitions: readonly P[] }[];
}

const SLACK_MS = 4_000; // the request timeout is maxWaitMs plus this
// A response this late may have used up deliveries: a broker that cannot persist delivery counts in time responds
// without the records.
const STUCK_MS = 1_000;
const CLOSES = -1;
/** A ShareFetch that renews locks acquires nothing. */
const NOTHING: FetchLimits = { maxWaitMs: 0, maxBytes: 0, maxRecords: 0, batchSize: 0, shareAcquireMode: 0 };

export class ShareSession {
  #epoch = 0;
  #isOver = false;
  /** The partitions that the broker has in this session. */
  #known: readonly Partition[] = [];
  /** The acknowledgements in flight. */
  #open: readonly Acknowledgement[] = [];
  #fetching: readonly Partition[] = [];

  constructor(
    readonly body: ClientProcess,
    readonly link: BrokerLink,
    readonly group: ShareGroup,
    readonly memberId: string,
  ) {}

  get isOpen(): boolean {
    return !this.#isOver && this.link.isOpen;
  }

  /** @param acknowledgements the acknowledgements to include, which must all belong to `partitions` */
  async fetch(
    partitions: readonly Partition[],
    acknowledgements: AcknowledgementsByPartition,
    limits: FetchLimits,
  ): Promise<Fetched> {
    const { context, name: member, versions } = this.body;
    const { group } = this;
    const invokedMs = context.nowMs();
    const listed = partitions.filter((one) => acknowledgements.has(one) || !this.#known.includes(one));
    const forgotten = this.#known.filter((one) => !partitions.includes(one));
    this.#known = partitions;
    this.#fetching = limits === NOTHING ? [] : partitions;
    const request = {
      ...this.#begin(this.#epoch, listed, acknowledgements),
      ...limits,
      minBytes: Math.min(1, limits.maxBytes),
      forgottenTopicsData: indexesByTopic(forgotten),
    };
    const timeoutMs = limits.maxWaitMs + SLACK_MS;
    const response = await this.link.ask(ShareFetchRequest, ShareFetchResponse, versions.share, request, timeoutMs);
    this.#end(response, (found) => found.acknowledgeErrorCode);
    const wasStuck = context.nowMs() - invokedMs > limits.maxWaitMs + STUCK_MS;
    if (!response.ok || wasStuck) this.#missed();
    this.#fetching = [];
    const deliveries: Delivery[] = [];
    let isStale = false;
    for (const partition of partitions) {
      const found = response.ok ? partitionIn(response.body, partition) : undefined;
      if (found === undefined) continue;
      if (found.errorCode !== 0) {
        isStale = true;
        context.add({ f: "delivery-unknown", of: { group, partition } });
      } else if (found.acquiredRecords.length > 0) {
        const delivery = { group, partition, member, invokedMs, ...acquiredIn(found) };
        context.add({ f: "delivery", delivery });
        deliveries.push(delivery);
      }
    }
    return { deliveries, isStale };
  }

  /** Renews locks with a ShareFetch that acquires no records. */
  async renew(acknowledgements: AcknowledgementsByPartition): Promise<void> {
    await this.fetch(this.#known, acknowledgements, NOTHING);
  }

  acknowledge(acknowledgements: AcknowledgementsByPartition): Promise<void> {
    return this.#acknowledge(this.#epoch, acknowledgements);
  }

  /** Closes the session, which makes the broker release the records that the member still holds. */
  async close(acknowledgements: AcknowledgementsByPartition): Promise<void> {
    if (this.isOpen && this.#epoch > 0) await this.#acknowledge(CLOSES, acknowledgements);
    this.#isOver = true;
  }

  /** Marks the outcomes of in-flight requests as unknown after the client's process has died. */
  died(): void {
    this.#missed();
    for (const one of this.#open) this.body.context.endAcknowledgement(one, "info", "the member died");
  }

  async #acknowledge(epoch: number, acknowledgements: AcknowledgementsByPartition): Promise<void> {
    const request = this.#begin(epoch, [...acknowledgements.keys()], acknowledgements);
    const { share } = this.body.versions;
    const response = await this.link.ask(ShareAcknowledgeRequest, ShareAcknowledgeResponse, share, request, SLACK_MS);
    this.#end(response, (found) => found.errorCode);
  }

  /** @returns the fields that ShareFetch and ShareAcknowledge requests have in common */
  #begin(shareSessionEpoch: number, listed: readonly Partition[], acknowledgements: AcknowledgementsByPartition) {
    const { context, name: member } = this.body;
    const { group, memberId } = this;
    this.#open = [...acknowledgements].map(([partition, records]) =>
      context.invokeAcknowledgement({ group, partition, member, records }),
    );
    const batchesOf = (one: Partition) => acknowledgementBatches(acknowledgements.get(one) ?? []);
    return {
      groupId: group.name,
      memberId,
      shareSessionEpoch,
      isRenewAck: this.#open.some(renews),
      topics: byTopic(
        listed.map((one) => [one, { partitionIndex: one.index, acknowledgementBatches: batchesOf(one) }]),
      ),
    };
  }

  #end<P extends { readonly partitionIndex: number }>(
    response: RequestResult<Responses<P>>,
    codeOf: (found: P) => number,
  ): void {
    const { context } = this.body;
    const whole = response.ok ? response.body.errorCode : undefined;
    context.tally(whole === undefined ? "info" : whole === 0 ? "ok" : "fail");
    for (const one of this.#open) {
      const found = response.ok && whole === 0 ? partitionIn(response.body, one.partition) : undefined;
      const code = found !== undefined ? codeOf(found) : whole === 0 ? undefined : whole;
      const { outcome, why } = outcomeIn(response, "acknowledge", code);
      context.endAcknowledgement(one, outcome, why);
      if (outcome === "ok" && renews(one)) context.site.cover("lock renewed");
      if (why === "INVALID_RECORD_STATE") context.site.cover("acknowledgement refused after its lock");
      if (why === "INVALID_REQUEST")
        throw new Error(`an acknowledgement of ${one.partition.text} is taken for invalid`);
    }
    this.#open = [];
    this.#epoch++;
    this.#isOver ||= whole !== 0;
    if (whole === undefined) this.link.close();
    else if (errorName(whole) === "INVALID_REQUEST")
      throw new Error("a request of a share session is taken for invalid");
  }

  #missed(): void {
    const { group } = this;
    for (const partition of this.#fetching) this.body.context.add({ f: "delivery-unknown", of: { group, partition } });
  }
}

function renews({ records }: Acknowledgement): boolean {
  return records.some(({ acknowledgeType }) => acknowledgeType === "renew");
}

function partitionIn<P extends { readonly partitionIndex: number }>(
  { responses }: Responses<P>,
  { topicId, index }: Partition,
): P | undefined {
  return responses.find((one) => one.topicId === topicId)?.partitions.find((one) => one.partitionIndex === index);
}

/** Batches may have more records than were acquired, and acquired offsets may have no record. */
export function acquiredIn({
  records: bytes,
  acquiredRecords,
}: Pick<ShareFetchResponse["responses"][number]["partitions"][number], "records" | "acquiredRecords">): Pick<
  Delivery,
  "records" | "damage"
> {
  const { offsets, values, damage: corruption } = readAll(bytes, 0);
  const sent = new Map(offsets.map((offset, i) => [offset, values[i]]));
  const records: AcquiredRecord[] = [];
  for (const { firstOffset, lastOffset, deliveryCount: count } of acquiredRecords) {
    for (let offset = Number(firstOffset); offset <= lastOffset; offset++) {
      if (offset <= (records.at(-1)?.offset ?? -1))
        return { records, damage: `acquired offset ${offset} is not above the one before it` };
      records.push({ offset, value: sent.get(offset) ?? null, count });
    }
  }
  return { records, damage: corruption };
}

/** One batch for each run of consecutive offsets, with a single type if they all have the same. */
export function acknowledgementBatches(records: Acknowledgement["records"]) {
  const runs: { readonly first: number; readonly types: number[] }[] = [];
  for (const { offset, acknowledgeType } of records) {
    const run = runs.at(-1);
    if (run !== undefined && run.first + run.types.length === offset)
      run.types.push(ACKNOWLEDGE_TYPES[acknowledgeType]);
    else runs.push({ first: offset, types: [ACKNOWLEDGE_TYPES[acknowledgeType]] });
  }
  return runs.map(({ first, types }) => ({
    firstOffset: BigInt(first),
    lastOffset: BigInt(first + types.length - 1),
    acknowledgeTypes: types.every((type) => type === types[0]) ? types.slice(0, 1) : types,
  }));
}
