/** `kontiki quorum recover`: shows what a remaining disk holds and what may be lost, asks for confirmation, and makes its node the only voter. */
import { thousands } from "../../platform/base/counted.js";
import type { World } from "../../platform/world/world.js";
import { UserError } from "../../client/cluster/errors.js";
import { openQuorumData, type QuorumRecovery, type Where } from "../../node/quorum-recovery.js";
import type { Ask } from "../common/operator.js";
import type { CommandResult } from "../common/result.js";

export interface RecoverOptions extends Where {
  readonly dryRun: boolean;
  /** Do not ask for confirmation. */
  readonly yes: boolean;
}

/** @throws UserError */
export async function recover(world: World, options: RecoverOptions, ask: Ask): Promise<CommandResult> {
  const { survivor, goOnAlone } = await openQuorumData(world, options);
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
    'start it, then the others, each with an empty disk or one that you have compared: they follow it as learners, and "kontiki voters set 0-2", with their ids, makes them voters',
  ];
  return { text: next.join("\n"), data: { ...data, changed: true, copy } };
}

function diskText({ directory, identity, last, committed, members, damage }: QuorumRecovery["survivor"]): string {
  return [
    `node ${identity.nodeId} of cluster ${identity.clusterId}, in ${directory}`,
    `  voters      ${members.voters.map((one) => one.id).join(", ") || "unknown"}`,
    `  last entry  term ${last.term}, entry ${thousands(last.index)}`,
    `  committed   at least ${thousands(committed)}`,
    ...(damage === null ? [] : [`  damaged     ${damage}`]),
    "",
    "Compare the last entry of every remaining disk with --dry-run: the newest has the highest term, and among equal terms the highest entry. Recover from that disk only.",
  ].join("\n");
}

function warning({ identity: { nodeId } }: QuorumRecovery["survivor"]): string {
  return [
    `Node ${nodeId} continues alone with the metadata on this disk. What only the lost voters had is lost for good: the latest topics created, settings changed, replicas moved`,
    "and leaders elected. Records of topics are not touched, but a partition whose leader changed last may lose records that were acknowledged since.",
    "Do this only if a majority of the voters will never come back: if one more of them can be started again with its disk, nothing is lost.",
    "Never start the lost voters with their old disks afterwards: they could continue as a second cluster.",
  ].join("\n");
}
