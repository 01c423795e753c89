/** `kontiki tier claim`: removes the claims of other clusters, which suspend the deletion of objects. */
import { askTier } from "../../client/admin/tier-restore.js";
import { UserError } from "../../client/cluster/errors.js";
import { counted } from "../../platform/base/plurals.js";
import { someNames } from "../../platform/format/lists.js";
import type { CommandResult } from "../common/command-result.js";
import type { Ask } from "../common/prompts-and-progress.js";
import { inspectTopic, liveBrokers, storedPrefixes, type TierSession } from "./inspect-bucket.js";

/** @param ask null for a dry run */
export async function claimBucket(session: TierSession, discard: boolean, ask: Ask | null): Promise<CommandResult> {
  const { cluster } = session;
  const [cleaner = -1] = await liveBrokers(cluster);
  const claim = (validateOnly: boolean) =>
    cluster.atBroker(cleaner, (broker) => askTier(broker, "claim", { validateOnly }));
  const claims = await claim(true);
  const data = { isClaimed: false, claims, discarded: [] as string[], deletedTopics: [] as string[] };
  if (claims.length === 0)
    return { text: "no other cluster claims the objects: nothing was changed", data: { ...data, isClaimed: true } };
  // Unused prefixes are never deleted.
  for (const stored of await storedPrefixes(session)) {
    if (stored.use === "deleted") data.deletedTopics.push(stored.topic);
    for (const { partition, state } of stored.use === "used" ? await inspectTopic(session, stored) : [])
      if (state !== "current") data.discarded.push(`${stored.topic}-${partition}`);
  }
  if (data.discarded.length > 0 && !discard)
    throw new UserError(
      `the bucket has records of ${someNames(data.discarded)} that this cluster lacks, and would delete: run "kontiki tier restore" first, or add --discard`,
    );
  const including = (what: string, names: readonly string[]) =>
    names.length === 0 ? [] : [`This includes ${what} ${someNames(names, 20)}.`];
  const warning = [
    `Found ${counted(claims.length, "claim")} of another cluster, or of this cluster before a recovery.`,
    "This cluster will delete every object of its topics that it does not need, even if the other cluster needs it.",
    ...including("the records that this cluster lacks in", data.discarded),
    ...including("all uploaded records of the deleted or untiered topics", data.deletedTopics),
    "Continue only if the other cluster will never run again.",
  ].join("\n");
  if (ask === null) return { text: `${warning}\n\nnothing was changed`, data };
  if (!(await ask(warning))) throw new UserError("not confirmed: nothing was changed");
  const isRunning = new UserError("the other cluster is still running, and has renewed its claim: stop it first");
  if ((await claim(true)).some((key) => !claims.includes(key))) throw isRunning;
  await claim(false);
  if ((await claim(true)).length > 0) throw isRunning;
  const text = `removed ${counted(claims.length, "claim")}: deletion resumes after kontiki.remote.log.delete.delay.ms`;
  return { text, data: { ...data, isClaimed: true } };
}
