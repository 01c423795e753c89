import type { Run } from "../run-types.js";
import type { RowChanged } from "./metadata-probe.js";

/** Whether the change is one of the two with which the operator accepts a loss: the new assignment, or the election. */
export function isGivenUp({ givenUp }: Run, { before, batch }: RowChanged): boolean {
  const { topicId, index, partitionEpoch } = before;
  return (
    batch.some(({ kind }) => kind === "partitions-reassigned") &&
    [partitionEpoch, partitionEpoch - 1].some((epoch) => givenUp?.has(`${topicId}/${index}/${epoch}`) === true)
  );
}
