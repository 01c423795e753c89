/** Controls and reads the in-memory bucket of a test cluster. */
import { decodeAborted } from "../../broker/log/producers/aborted-transaction-index-format.js";
import type { Replica } from "../../broker/replication/replica.js";
import { decodeDocument, type Documents } from "../../broker/tier/object-formats.js";
import type { BlockContent } from "../../broker/tier/remote-log.js";
import { pendingFrom } from "../../controller/metadata/tier-table.js";
import { durationMs } from "./duration.js";
import type { SimulatedNodes } from "./simulated-nodes.js";
import type { BucketFault } from "./types.js";
import { checkNames, checkOneOf } from "./validate-cluster-options.js";
import { settle } from "./wait-until-stable.js";

export function failBucket({ bucket }: SimulatedNodes, what: string, fault: BucketFault): void {
  checkNames(what, fault, ["outage", "delay"]);
  const { outage, delay = 0 } = fault;
  checkOneOf(`${what}: outage`, outage, ["fail", "deny", "hang"]);
  const delayMs = durationMs(delay, `${what}: delay`);
  bucket.heal();
  bucket.inject({ delayMs, ...(outage && { outage }) });
}

/** Rolls the active segments, waits for their upload, and deletes the local copies on the running brokers. */
export async function offload(nodes: SimulatedNodes, what: string, topic: string): Promise<void> {
  await settle(nodes);
  const held = nodes.ready.flatMap(({ services }) => [...services.replicas.held]).filter((one) => one.topic === topic);
  if (held.length === 0) throw new Error(`${what}: ${nodes.trouble()}`);
  if (held.some(({ tier }) => tier === null))
    throw new Error(
      `${what}: topic ${topic} is not tiered: create it with { config: { "remote.storage.enable": true } }`,
    );
  const ends = held.map((replica) => ({ replica, end: replica.highWatermark }));
  await nodes.await(what, Promise.all(held.map(({ log }) => log.closeSegment())));
  for (const replica of held) replica.notifyMoved();
  const pending = () => ends.find(({ replica: { tier }, end }) => tier === null || pendingFrom(tier.row) < end);
  if (!(await nodes.until(() => pending() === undefined)))
    throw new Error(
      `${what}: partition ${pending()?.replica.partition} of ${topic} was not uploaded: check for faults, open transactions, remote.log.copy.disable and remote.copy.lag.ms`,
    );
  await nodes.await(what, Promise.all(ends.map(({ replica, end }) => replica.log.dropLocal(end))));
}

/**
 * The blocks that overlap the offsets [from, to). They are read without a broker, so that inspecting a cluster neither
 * depends on bucket faults nor fills the cache that would hide them from clients.
 */
export function* remoteBlocks(
  { bucket }: SimulatedNodes,
  replica: Replica,
  from: number,
  to: number,
): Generator<BlockContent> {
  const { tier, partition } = replica;
  if (tier?.row.manifest == null) return;
  const keyOf = (id: string, kind: string) => `${tier.prefix}/${partition}/${id}.${kind}`;
  const get = (key: string) => {
    const bytes = bucket.objects.get(key);
    if (bytes === undefined) throw new Error(`the bucket has no object ${key}`);
    return bytes;
  };
  const read = <Kind extends keyof Documents>(id: string, kind: Kind) =>
    decodeDocument(keyOf(id, kind), get(keyOf(id, kind))) as Documents[Kind]; // the checksum covers the kind
  const overlaps = ({ base, next }: { readonly base: number; readonly next: number }) => next > from && base < to;
  const { pages, segments } = read(tier.row.manifest, "manifest");
  for (const { id } of [...pages.flatMap((page) => read(page.id, "page")), ...segments].filter(overlaps))
    for (const { object, position, bytes, abortedBytes } of read(id, "index").filter(overlaps)) {
      const block = get(keyOf(id, `${object}.log`)).subarray(position, position + bytes + abortedBytes);
      yield { batches: block.subarray(0, bytes), aborted: decodeAborted(block.subarray(bytes)) };
    }
}
