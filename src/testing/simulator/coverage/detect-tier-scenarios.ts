/** Detects the coverage points of tiered storage. */
import type { Probes } from "../probes/probe-observer.js";
import type { Run } from "../run-types.js";

export function watchTiers(run: Run, { tiers, logs, clients, controllers, metadata }: Probes): void {
  if (run.plan.bucket === undefined) return;
  clients.onServed.on((served) => {
    const replica = logs.replica(served.node, metadata.topic(served)?.name ?? "", served.partition);
    if (replica !== null && served.last < Math.min(replica.start, replica.facts.tierEnd))
      run.cover("records read from the bucket");
  });
  const ends = new Map<string, number>();
  logs.onAdded.on(({ replica: { facts, node }, fact }) => {
    const hasSkipped = fact.base > (ends.get(`${node} ${facts.name}`) ?? 0);
    ends.set(`${node} ${facts.name}`, fact.last + 1);
    if (hasSkipped && fact.base > facts.start && fact.base <= facts.tierEnd)
      run.cover(fact.node === node ? "leader restored from the bucket" : "follower restarted at the tier");
  });
  controllers.onAdminError.on((error) => {
    if (error === "FENCED_LEADER_EPOCH") run.cover("tier commit fenced");
  });
  tiers.onRemoved.on(({ key }) => {
    if (!key.endsWith(".log")) return;
    const isOfTombstone = metadata.image.tiers.tombstones.get(key.split("/", 2).join("/")) !== undefined;
    if (isOfTombstone) run.cover("segment of a deleted tier removed");
    else run.cover(tiers.committedKeys.has(key) ? "expired segment removed from the bucket" : "orphan removed");
  });
}
