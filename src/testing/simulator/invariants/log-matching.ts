import { type Invariant } from "./invariant.js";

export const logMatching: Invariant = {
  name: "log-matching",
  source: "Raft §5.3",
  says: "Logs that have an entry with the same index and term are identical up to it, on every disk.",
  only: "raft",
  watch(run, { raft }, violate) {
    raft.onConflict.on(({ node, known, text }) => {
      if (run.isDamaged(node.id)) return;
      violate(`entry ${known.index} of term ${known.term} is different on node ${node.id}: ${text}`);
    });
  },
};
