/**
 * Sends the markers of ended transactions to the partitions' leaders: one request at a time to each broker, with all
 * pending markers.
 */
import type { NodeId } from "../../../platform/base/branded-id-types.js";
import { errorName, type ErrorName } from "../../../protocol/wire/errors.js";
import {
  WriteTxnMarkersRequest,
  WriteTxnMarkersResponse,
} from "../../../protocol/wire/messages/27-write-txn-markers.js";
import type { TopicPartition } from "../../transactions/transaction.js";
import type { MarkerLinks } from "../../transactions/marker-writer.js";
import type { World } from "../../../platform/world/world.js";
import { RequestBatcher, type Pending } from "./request-batcher.js";
import type { PeerLinks } from "./peer-links.js";

const VERSION = 2;
/** Maximum markers per request. */
const MARKERS_MAX = 5_000;
/**
 * How long a leader waits for another broker's markers. Short, because later requests are blocked and senders retry.
 */
export const RESPONSE_WITHIN_MS = 3_000;
/** The link is considered dead after this time. */
const DEADLINE_MS = RESPONSE_WITHIN_MS + 2_000;
/** After these errors a new link may help. */
const RETRY_ON_NEW_LINK: ReadonlySet<ErrorName> = new Set(["NOT_LEADER_OR_FOLLOWER", "CLUSTER_AUTHORIZATION_FAILED"]);
/** The marker's `transaction.version`. */
const CLASSIC = 1;
const EPOCH_RISES = 2;

type TransactionEnd = Parameters<MarkerLinks["writeMarker"]>[2];

interface Marker {
  readonly where: TopicPartition;
  readonly end: TransactionEnd;
}

export class TransactionMarkerSender implements MarkerLinks {
  readonly #batches = new Map<NodeId, RequestBatcher<Marker, ErrorName>>();

  constructor(
    readonly world: World,
    readonly links: PeerLinks,
  ) {}

  writeMarker(to: NodeId, where: TopicPartition, end: TransactionEnd): Promise<ErrorName> {
    let batches = this.#batches.get(to);
    if (batches === undefined) {
      batches = new RequestBatcher(this.world.clock, MARKERS_MAX, (markers) => this.#send(to, markers));
      this.#batches.set(to, batches);
    }
    return batches.add({ where, end });
  }

  async #send(to: NodeId, markers: readonly Pending<Marker, ErrorName>[]): Promise<void> {
    const value = { markers: requestOf(markers.map(({ item }) => item)) };
    const question = { request: WriteTxnMarkersRequest, response: WriteTxnMarkersResponse, version: VERSION, value };
    const response = await this.links.ask(to, "markers", question, DEADLINE_MS);
    const errors = response === null ? null : errorsOf(response);
    // A new leader rejects markers on connections that predate its leadership, because they may be stale.
    if ([...(errors?.values() ?? [])].some((error) => RETRY_ON_NEW_LINK.has(error))) this.links.renew(to, "markers");
    for (const { item, resolve } of markers)
      resolve(errors?.get(keyOf(item.end.producerId, item.where)) ?? "NETWORK_EXCEPTION");
  }
}

/** Each producer ends at most one transaction at a time. */
function requestOf(markers: readonly Marker[]) {
  const byProducer = new Map<bigint, { readonly end: TransactionEnd; readonly topics: Map<string, number[]> }>();
  for (const { where, end } of markers) {
    let one = byProducer.get(end.producerId);
    if (one === undefined) byProducer.set(end.producerId, (one = { end, topics: new Map() }));
    const partitions = one.topics.get(where.topic);
    if (partitions === undefined) one.topics.set(where.topic, [where.partition]);
    else partitions.push(where.partition);
  }
  return [...byProducer.values()].map(({ end, topics }) => ({
    producerId: end.producerId,
    producerEpoch: end.producerEpoch,
    transactionResult: end.commit,
    topics: [...topics].map(([name, partitionIndexes]) => ({ name, partitionIndexes })),
    coordinatorEpoch: end.coordinatorEpoch,
    transactionVersion: end.epochRises ? EPOCH_RISES : CLASSIC,
    decidedMs: BigInt(end.decidedMs ?? -1),
  }));
}

function errorsOf({ markers }: WriteTxnMarkersResponse): ReadonlyMap<string, ErrorName> {
  const errors = new Map<string, ErrorName>();
  for (const { producerId, topics } of markers)
    for (const { name, partitions } of topics)
      for (const { partitionIndex, errorCode } of partitions)
        errors.set(keyOf(producerId, { topic: name, partition: partitionIndex }), errorName(errorCode));
  return errors;
}

function keyOf(producerId: bigint, { topic, partition }: TopicPartition): string {
  return `${producerId} ${topic} ${partition}`;
}
