/**
 * RestoreTier, version 0 (Kontiki-specific): the steps of `kontiki tier`. Only its leader inspects or repairs an
 * existing partition.
 *
 * Needs ALTER on the cluster.
 */
import { PARTITIONS_MAX } from "../../../controller/coordination/decide/topics.js";
import { NAME_IN_PREFIX_MAX, topicIdAt } from "../../../controller/metadata/tier-table.js";
import { NO_UUID } from "../../../platform/base/branded-id-types.js";
import { durationText } from "../../../platform/format/durations.js";
import type { TierReports } from "../../../protocol/wire/internal/restore-tier-reports.js";
import { errorFields } from "../../../protocol/wire/errors.js";
import type { RestoreTierRequest } from "../../../protocol/wire/internal/restore-tier-api.js";
import { storeError } from "../../tier/bucket.js";
import { parseKey } from "../../tier/object-formats.js";
import { RemoteLog } from "../../tier/remote-log.js";
import { discardUploads, inspectPartition, repairPartition } from "../../tier/restore/repair-partition.js";
import { restoreTopic } from "../../tier/restore/restore-topic.js";
import { listPrefixes, nameInPrefix } from "../../tier/restore/search-bucket.js";
import { DONE, resultAt, type Outcome } from "../admin-handler-helpers.js";
import type { BrokerServices } from "../api-handler-dependencies.js";
import { handler } from "../api-handler-wrapper.js";
import { CLUSTER_DENIED } from "../shared-authorization-checks.js";

type Reported = Outcome & { readonly report?: TierReports[keyof TierReports] };

const COMMIT_MS = 30_000;
const INVALID: Outcome = { error: "INVALID_REQUEST", message: "invalid operation, prefix, partition or manifest" };
const NOT_LEADER: Outcome = { error: "NOT_LEADER_OR_FOLLOWER", message: null };
const TOO_OLD: Outcome = {
  error: "UNSUPPORTED_VERSION",
  message: "the active controller runs an older build: upgrade all nodes first",
};
const CHANGED: Outcome = {
  error: "POLICY_VIOLATION",
  message: "the partition has changed, or the controller did not respond: stop the producers, and repeat the command",
};

export const restoreTier = handler("RestoreTier", async (services, request, context) => {
  if (!context.may("alter", "cluster")) return { body: CLUSTER_DENIED };
  const outcome = await run(services, request).catch((error: unknown): Reported => ({
    error: "POLICY_VIOLATION",
    message: storeError(error).message,
  }));
  return { body: { ...errorFields(outcome), report: Buffer.from(JSON.stringify(outcome.report ?? null)) } };
});

async function run(services: BrokerServices, request: RestoreTierRequest): Promise<Reported> {
  const { tier, coordination } = services;
  const { operation, prefix, manifests, validateOnly } = request;
  if (operation === "list")
    return { ...DONE, report: await listPrefixes(tier.bucket, coordination.image, request.after) };
  if (operation === "claim")
    return {
      ...DONE,
      report: await (validateOnly ? tier.cleaner.findForeignClaims() : tier.cleaner.removeForeignClaims()),
    };
  if (operation === "free") return { ...DONE, report: await tier.cleaner.confirmDeletion(validateOnly) };
  const ids = manifests.filter((id) => id !== "");
  if (nameInPrefix(prefix) === null || ids.some((id) => parseKey(`${prefix}/0/${id}.manifest`) === null))
    return INVALID;
  if (operation === "claim-sources") return await claimSources(services, request);
  if (operation !== "create") return await runOnPartition(services, request, ids[0]);
  if (ids.length === 0 || manifests.length > PARTITIONS_MAX) return INVALID;
  // The name becomes part of keys, which are written before the controller checks it.
  if (!validateOnly && nameInPrefix(`c/${request.topic.slice(0, NAME_IN_PREFIX_MAX)}-${NO_UUID}`) === null)
    return INVALID;
  const { reply, report } = await restoreTopic(tier, request);
  return { ...resultAt(reply, 0, TOO_OLD), report };
}

async function claimSources(
  { tier: { cleaner, bucket }, coordination }: BrokerServices,
  { prefix, validateOnly }: RestoreTierRequest,
): Promise<Reported> {
  const { tiers } = coordination.image;
  const sources = tiers.topics.get(topicIdAt(tiers, prefix) ?? NO_UUID)?.sources;
  if (sources === undefined) return INVALID;
  const { keys, freshMs } = await cleaner.sources.claimsOn(sources.prefixes);
  if (freshMs > 0)
    return {
      error: "POLICY_VIOLATION",
      message: `the cluster from which it was restored may still be running, because its claim ${keys[0]} is recent. Never claim in a rehearsal. If it has stopped permanently, repeat the command in ${durationText(freshMs)}. Until then, only the deletion of inherited objects waits`,
    };
  if (validateOnly) return { ...DONE, report: keys };
  // First, so that nothing is committed without write access to the source.
  for (const key of keys) await bucket.remove(key);
  const reply = await coordination.admin({ kind: "update-tier", update: { op: "claim-sources", prefix } }, COMMIT_MS);
  return { ...resultAt(reply, 0, TOO_OLD), report: keys };
}

async function runOnPartition(
  { tier, replicas, coordination }: BrokerServices,
  { operation, prefix, topic, partition, after }: RestoreTierRequest,
  manifest: string | undefined,
): Promise<Reported> {
  if (partition < 0) return INVALID;
  const { image } = coordination;
  const topicId = topicIdAt(image.tiers, prefix) ?? NO_UUID;
  const leader = replicas.replica(topicId, partition) ?? null;
  const role = leader?.role;
  const remote = new RemoteLog(tier.bucket, prefix, partition, leader?.tier?.row.inherited);
  if (image.topicById(topicId)?.partition(partition) != null && role?.name !== "leader") return NOT_LEADER;
  if (operation === "inspect") {
    const choice = after.split(",").filter((one) => one !== "");
    const report = { partition, ...(await inspectPartition(tier, remote, leader, choice)) };
    return leader?.role === role ? { ...DONE, report } : NOT_LEADER;
  }
  if (operation === "discard" && leader?.topic === topic) {
    if (await discardUploads(tier, remote, leader)) return DONE;
    const message = tier.status(leader)?.problem ?? "the leader has not committed a manifest: repeat the command";
    return leader.role === role ? { error: "POLICY_VIOLATION", message } : NOT_LEADER;
  }
  if (operation !== "repair" || leader?.topic !== topic || manifest === undefined) return INVALID;
  const { epoch } = leader;
  if (await repairPartition(tier, remote, leader, manifest)) return DONE;
  // An adoption that loses to the leader's own upload ends the epoch too. The client then asks again.
  return coordination.image.topicById(topicId)?.partition(partition)?.leaderEpoch === epoch ? CHANGED : NOT_LEADER;
}
