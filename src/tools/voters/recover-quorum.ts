/**
 * `kontiki quorum recover`: shows what a remaining disk holds and what may be lost, asks for confirmation, and makes
 * its node the only voter.
 */
import { thousands } from "../../platform/base/plurals.js";
import type { World } from "../../platform/world/world.js";
import { UserError } from "../../client/cluster/errors.js";
import { openQuorumData, type QuorumRecovery, type Where } from "../../node/quorum-recovery.js";
import type { Ask } from "../common/prompts-and-progress.js";
import type { CommandResult } from "../common/command-result.js";

export interface RecoverOptions extends Where {
  readonly dryRun: boolean;
  /** Do not ask for confirmation. */
  readonly yes: boolean;
}

/** @throws UserError */
export async function recover(world: World, options: RecoverOptions, ask: Ask): Promise<CommandResult> {
  const { survivor, mayBeTiered, goOnAlone } = await openQuorumData(world, options);
  const { nodeId, clusterId } = survivor.identity;
  const data = {
    cluster: clusterId,
    node: nodeId,
    term: survivor.last.term,
    entry: survivor.last.index,
    committed: survivor.committed,
    voters: survivor.members.voters.map((one) => one.id),
    damage: survivor.damage,
    changed: false,
  };
  if (options.dryRun) return { text: `${diskText(survivor)}\n\nnothing was changed`, data };
  if (!options.yes && !(await ask(`${diskText(survivor)}\n\n${warning(survivor)}`)))
    throw new UserError("nothing was changed");
  const copy = await goOnAlone();
  const next = [
    `node ${nodeId} is now the only voter. A copy of its former log is in ${copy}`,
    'start this node, then the other controllers, each with an empty disk or a disk that you compared with --dry-run. They join as learners; "kontiki voters set 0-2", with their ids, makes them voters',
  ];
  if (mayBeTiered)
    next.push(
      'if the cluster has tiered topics, run "kontiki tier restore" before you start producers, and then "kontiki tier claim"',
    );
  return { text: next.join("\n"), data: { ...data, changed: true, copy } };
}

function diskText({
  directory,
  identity,
  last,
  committed,
  members,
  damage: corruption,
}: QuorumRecovery["survivor"]): string {
  return [
    `node ${identity.nodeId} of cluster ${identity.clusterId}, in ${directory}`,
    `  voters      ${members.voters.map((one) => one.id).join(", ") || "unknown"}`,
    `  last entry  term ${last.term}, entry ${thousands(last.index)}`,
    `  committed   at least ${thousands(committed)}`,
    ...(corruption === null ? [] : [`  corrupt     ${corruption}`]),
    "",
    "Compare the last entry of every remaining disk with --dry-run: the newest has the highest term, and among equal terms the highest entry. Recover from that disk only.",
  ].join("\n");
}

function warning({ identity: { nodeId } }: QuorumRecovery["survivor"]): string {
  return [
    `Node ${nodeId} becomes the only voter, with the metadata on this disk. Changes stored only on the lost voters are permanently lost: the latest topic creations, configuration changes, reassignments`,
    "and leader elections. Topic data is not modified, but a partition whose leader changed recently may lose records that were acknowledged after that change.",
    "Do this only if a majority of the voters is permanently lost: if enough voters for a majority can be restarted with their disks, nothing is lost.",
    "Never start the lost voters with their old disks afterwards: they could form a second cluster (split brain).",
  ].join("\n");
}
