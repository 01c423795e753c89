/** `kontiki tier claim`: takes over inherited objects, and removes other clusters' claims, which suspend deletion. */
import { askTier, familyOf, type StoredPrefix } from "../../client/admin/tier-restore.js";
import { UserError } from "../../client/cluster/errors.js";
import type { TopicPartition } from "../../client/cluster/topic-partition.js";
import { counted } from "../../platform/base/plurals.js";
import { someNames } from "../../platform/format/lists.js";
import type { CommandResult } from "../common/command-result.js";
import type { Ask } from "../common/prompts-and-progress.js";
import { historyText, partitionsAhead, partitionsUnlisted } from "./describe-histories.js";
import { inspectTopic, liveBrokers, storedPrefixes, type TierSession, withLeader } from "./inspect-bucket.js";

/** @param ask null for a dry run */
export async function claimBucket(session: TierSession, discard: boolean, ask: Ask | null): Promise<CommandResult> {
  const { cluster } = session;
  const [cleaner = -1] = await liveBrokers(cluster);
  const claim = (validateOnly: boolean) =>
    cluster.atBroker(cleaner, (broker) => askTier(broker, "claim", { validateOnly }));
  const all = await storedPrefixes(session);
  const unclaimed = all.flatMap(({ inheritedBy }) => (inheritedBy?.isClaimed === false ? inheritedBy.prefix : []));
  const heirs = all.filter(({ prefix }) => unclaimed.includes(prefix));
  const claimSources = async (validateOnly: boolean) => {
    const keys: string[] = [];
    for (const { prefix, topic } of heirs)
      keys.push(
        ...(await cluster.atBroker(cleaner, (broker) =>
          askTier(broker, "claim-sources", { prefix, topic, validateOnly }),
        )),
      );
    return keys;
  };
  const claims = [...new Set([...(await claim(true)), ...(await claimSources(true))])];
  const isNeeded = claims.length + heirs.length > 0;
  // A leader may not have noticed later uploads yet, so there is something to discard even without a claim.
  const found = await findDiscarded(session, isNeeded || discard ? all : [], heirs);
  const { diverged, discarded, restores, unlisted } = found;
  const deletedTopics = all.flatMap(({ use, topic }) => (use === "deleted" && isNeeded ? topic : []));
  const data = { isClaimed: false, claims, discarded, deletedTopics, restoredTopics: heirs.map(({ topic }) => topic) };
  if (!isNeeded && all.length > 0 && all.every(({ use }) => use === "unused"))
    throw new UserError(
      `nothing to claim: the bucket has ${someNames([...new Set(all.map(({ topic }) => topic))])}, but this cluster uses none of its objects. Run "kontiki tier restore" first`,
    );
  if (!isNeeded && discarded.length === 0)
    return { text: "no other cluster claims the objects: nothing was changed", data: { ...data, isClaimed: true } };
  if (restores.length > 0 && discarded.every((one) => restores.includes(one)) && !discard)
    throw new UserError(
      `the bucket has ${someNames(restores)}, whose inherited objects this cluster would delete. If that was a rehearsal, stop its cluster and delete the objects under its cluster ID, or add --discard`,
    );
  if (unlisted.length > 0 && discarded.every((one) => unlisted.includes(one)) && !discard)
    throw new UserError(
      `the bucket has records of ${someNames(unlisted)} that no usable manifest lists, and that this cluster would delete. If their manifest is lost, put it back and run "kontiki tier restore". If their upload was interrupted, add --discard`,
    );
  if (discarded.length > 0 && !discard)
    throw new UserError(
      `the bucket has records of ${someNames(discarded)} that this cluster lacks, and would delete: run "kontiki tier restore" first, or add --discard`,
    );
  const including = (what: string, names: readonly string[]) =>
    names.length === 0 ? [] : [`This includes ${what} ${someNames(names, 20)}.`];
  const warning = [
    `Found ${counted(claims.length, "claim")} of another cluster, or of this cluster before a recovery.`,
    "This cluster will delete every object of its topics that it does not need, even if the other cluster needs it.",
    ...including("the inherited objects of the restored topics", data.restoredTopics),
    ...including("the records that this cluster lacks in", data.discarded),
    ...including("all uploaded records of the deleted or untiered topics", data.deletedTopics),
    "Continue only if the other cluster will never run again.",
  ].join("\n");
  if (ask === null) return { text: `${warning}\n\nnothing was changed`, data };
  if (!(await ask(warning))) throw new UserError("not confirmed: nothing was changed");
  const isRunning = new UserError("the other cluster is still running, and has renewed its claim: stop it first");
  if ((await claim(true)).some((key) => !claims.includes(key))) throw isRunning;
  for (const where of diverged) {
    const fields = { prefix: where.prefix, topic: where.topic, partition: where.partition };
    await withLeader(cluster, where, 0, (leader) => askTier(leader, "discard", fields));
  }
  await claimSources(false);
  await claim(false);
  if ((await claim(true)).length > 0) throw isRunning;
  const text = `removed ${counted(claims.length, "claim")}: deletion resumes after kontiki.remote.log.delete.delay.ms`;
  return { text, data: { ...data, isClaimed: true } };
}

/** Finds the records that only other histories have. Those under unrelated prefixes are never deleted. */
async function findDiscarded(session: TierSession, all: readonly StoredPrefix[], heirs: readonly StoredPrefix[]) {
  const diverged: (TopicPartition & { readonly prefix: string })[] = [];
  const discarded = new Set<string>();
  const restores: string[] = [];
  const unlisted = new Set<string>();
  for (const stored of all.filter(({ use }) => use === "used")) {
    const { prefix, topic } = stored;
    const partitions = await inspectTopic(session, stored);
    for (const { partition, state } of partitions) {
      if (state !== "current") discarded.add(`${topic}-${partition}`);
      if (state === "behind" || state === "diverged") diverged.push({ prefix, topic, partition });
    }
    for (const { partition } of partitionsUnlisted(prefix, partitions)) unlisted.add(`${topic}-${partition}`);
    for (const other of heirs.includes(stored) ? all : []) {
      if (familyOf(other.prefix) !== familyOf(prefix) || other.use === "used" || other.use === "deleted") continue;
      const its = await inspectTopic(session, other);
      if (other.use === "inherited") {
        for (const partition of partitionsAhead(other.prefix, its, partitions)) discarded.add(`${topic}-${partition}`);
        for (const { partition } of partitionsUnlisted(other.prefix, its, partitions))
          unlisted.add(`${topic}-${partition}`);
      }
      // Another restore of the same source needs the inherited objects too, and has no claim on them.
      else if (
        historyText(its) !== null &&
        !its.some(({ inherited }) => inherited?.some((one) => one.prefix === prefix))
      )
        restores.push(`${other.prefix} (another restore of ${topic})`);
    }
  }
  return {
    diverged,
    discarded: [...new Set([...discarded, ...unlisted, ...restores])],
    restores,
    unlisted: [...unlisted].filter((one) => !discarded.has(one)),
  };
}
