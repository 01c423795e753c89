/** Log lines about learners: nodes whose disk is not a member yet, and wiped voters that get their vote back. */
import type { Logger } from "../../platform/world/logger.js";
import type { VoterReplacement } from "./core/voter-replacement.js";
import type { Member, Membership } from "./types.js";

export function logNewLearner(logger: Logger, { voters }: Membership, { id, directoryId: directory }: Member): void {
  logger.warn(
    { event: "learner-added", node: id, directory, voter: voters.some((one) => one.id === id) },
    "node has a disk that is not a member: added as learner, without a vote",
  );
}

export function logReplacement(logger: Logger, { step, who }: VoterReplacement): void {
  const fields = { node: who.id, directory: who.directoryId, before: who.replaces };
  switch (step) {
    case "remove-old-voter":
      return logger.warn(
        { event: "voter-disk-removed", ...fields },
        "removed the old disk of a wiped voter: its new disk has caught up",
      );
    case "promote-learner":
      return logger.info({ event: "voter-returned", ...fields }, "wiped voter votes again, with its new disk");
    case "drop-learner":
      return logger.info(
        { event: "voter-returned", ...fields },
        "voter is back on its old disk: removed the learner that would have replaced it",
      );
  }
}
