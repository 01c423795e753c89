import type { Run } from "../run-types.js";
import type { RowChanged } from "./metadata-probe.js";

/**
 * The operator accepts a loss with two changes in one batch: a new assignment, and an unclean election. The command can
 * be rejected, so another change may follow the partition epoch for which it was sent.
 *
 * @returns which of the two the row is, or null
 */
export function giveUpStepOf(
  { givenUp }: Run,
  { before, change, batch }: RowChanged,
): "assignment" | "election" | null {
  const { topicId, index } = before;
  const rowOf = (kind: "partitions-reassigned" | "partitions-changed") =>
    batch
      .flatMap((record) => (record.kind === kind && record.topicId === topicId ? [...record.rows] : []))
      .find((row) => row.index === index);
  const assignment = rowOf("partitions-reassigned");
  if (assignment === undefined || givenUp?.has(`${topicId}/${index}/${assignment.partitionEpoch - 1}`) !== true)
    return null;
  const election = rowOf("partitions-changed");
  if (election === undefined || !("unclean" in election) || !election.unclean) return null;
  if (change.partitionEpoch === assignment.partitionEpoch) return "assignment";
  return change.partitionEpoch === election.partitionEpoch ? "election" : null;
}
