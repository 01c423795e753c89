/** Topics of the cluster that have other records than the backup: the ways around them, and what --replace checks before it deletes them. */
import { counted } from "../../../base/counted.js";
import { allowedBy } from "../../access/missing-right.js";
import { isAuthorized } from "../../client/authorized-operations.js";
import { withClusterClient } from "../../client/cluster-client.js";
import type { Side } from "../../copy/side.js";
import { CliError } from "../../errors.js";
import { countRecords, lossTable, lossText, type TopicLoss } from "../../output/loss.js";
import { quoted, someNames } from "../../output/sizes.js";
import { beside, type Placed, restoreAgain } from "./advice.js";
import type { TopicPlan } from "./plan.js";

/** What a restore does to a topic after it has deleted it. The right to create it is checked with its settings. */
const RIGHTS = ["delete", "write", "alter", "alter-configs"] as const;

export const replacedIn = <T extends TopicPlan>(topics: readonly T[]): readonly T[] =>
  topics.filter(({ action }) => action === "replace");

/** The harmless ways come first, and --replace only as a dry run. @throws CliError */
export function refuseInTheWay(
  side: Side,
  topics: readonly TopicPlan[],
  { options, there }: { readonly options: Placed; readonly there: ReadonlySet<string | null> },
): void {
  const inTheWay = replacedIn(topics);
  const [first] = inTheWay;
  if (first === undefined || options.replace === true) return;
  const names = inTheWay.map(({ name, stored }) => {
    const count = side.partitionCount(name);
    return count === stored.partitions ? name : `${name} (${counted(count, "partition")}, not ${stored.partitions})`;
  });
  const isLacking = ({ action, cuts }: TopicPlan) =>
    action === "create" || (action !== "replace" && cuts.some(({ log, end }) => end > log.start));
  const lacking = topics.filter(isLacking).map(({ name }) => name);
  const ways = [
    ...(lacking.length === 0
      ? []
      : [`${restoreAgain(options, { topics: lacking })} restores only ${someNames(lacking)}, and deletes nothing`]),
    `${restoreAgain(options, beside(first.stored.name, there))} restores ${first.stored.name} beside the living topic`,
    "an interrupted restore goes on with the --backup and --until that it began with",
    `--replace deletes ${someNames(inTheWay.map(({ name }) => name))}, also the records that are newer than the backup; ${restoreAgain(options, { replace: true, dryRun: true })} counts them`,
  ];
  const refusal = `nothing was restored: this cluster has other records or partitions in ${someNames(names)}`;
  throw new CliError([refusal, ...ways].join("\n  "));
}

/** A user who may delete a topic but not fill it would be left with nothing. @throws CliError */
export async function checkRightsToReplace(side: Side, topics: readonly TopicPlan[]): Promise<void> {
  const names = replacedIn(topics).map(({ name }) => name);
  if (names.length === 0) return;
  const described = await side.run((client) => client.metadata(names, "with-rights"));
  for (const { name, topicAuthorizedOperations } of described.topics) {
    const lacking = RIGHTS.filter((right) => !isAuthorized(topicAuthorizedOperations, right));
    if (lacking.length === 0) continue;
    const advice = allowedBy(`--topic ${quoted(name ?? "")} ${lacking.map((one) => `--operation ${one}`).join(" ")}`);
    throw new CliError(`nothing was restored: this user may not replace ${name}${advice}`);
  }
}

export function countReplaced(side: Side, topics: readonly TopicPlan[]): Promise<readonly TopicLoss[]> {
  const names = replacedIn(topics).map(({ name }) => name);
  if (names.length === 0) return Promise.resolve([]);
  return side.run((client) => withClusterClient(client, (cluster) => countRecords(cluster, names)));
}

/** `payments with 1,200 records`. */
export const deletedText = (losses: readonly TopicLoss[]): string =>
  `${someNames(losses.map(({ topic }) => topic))} with ${lossText(losses)}`;

/** @param state what the restore brings in their place */
export const replaceQuestion = (losses: readonly TopicLoss[], state: string, notes: readonly string[]): string =>
  [
    lossTable(losses),
    "",
    `These records and the offsets of their groups are deleted for good. The topics come back ${state}.`,
    ...notes.map((one) => `note: ${one}`),
  ].join("\n");
