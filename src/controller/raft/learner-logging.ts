/** Logs the addition of learners, and the steps that replace a voter whose disk was wiped. */
import type { Logger } from "../../platform/world/logger.js";
import type { VoterReplacement } from "./core/voter-replacement.js";
import type { Member, Membership } from "./types.js";

export function logNewLearner(logger: Logger, { voters }: Membership, { id, directoryId: directory }: Member): void {
  logger.warn(
    { event: "learner-added", node: id, directory, voter: voters.some((one) => one.id === id) },
    "node's metadata directory id is not in the voter set: added as a non-voting learner",
  );
}

export function logReplacement(logger: Logger, { step, who }: VoterReplacement): void {
  const fields = { node: who.id, directory: who.directoryId, before: who.replaces };
  switch (step) {
    case "remove-old-voter":
      return logger.warn(
        { event: "voter-disk-removed", ...fields },
        "removed a voter's old directory id from the quorum: the node has caught up on its new disk",
      );
    case "promote-learner":
      return logger.info(
        { event: "voter-returned", ...fields },
        "node promoted to voter again after its disk was replaced",
      );
    case "drop-learner":
      return logger.info(
        { event: "voter-returned", ...fields },
        "voter rejoined with its original disk: removed the learner entry for its replacement disk",
      );
  }
}
