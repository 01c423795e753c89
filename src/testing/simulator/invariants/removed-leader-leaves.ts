import { memberKey } from "../../../controller/raft/types.js";
import { type Invariant } from "./invariant.js";

export const removedLeaderLeaves: Invariant = {
  name: "removed-leader-leaves",
  source: "KIP-853; Ongaro's thesis §4.2.2",
  says: "A leader that was removed from the quorum announces that this is committed, and then steps down.",
  only: "raft",
  watch(run, { raft }, violate) {
    /** Term → when its leader announced its own removal. */
    const farewells = new Map<number, number>();
    raft.onLeading.on(({ node, key, message }) => {
      if (message.kind !== "append") return; // the next part of a snapshot may still be read from disk
      const { nowMs } = run.sim;
      const saidMs = farewells.get(message.term);
      if (saidMs !== undefined && saidMs < nowMs)
        return violate(
          `${key} is still leader in term ${message.term}, ${Math.round(nowMs - saidMs)} ms after it announced its own removal`,
        );
      const inForce = node.lastWritten?.inForce;
      const voters = inForce?.members?.voters.map(memberKey);
      if (inForce != null && inForce.index <= message.five && voters?.includes(key) === false)
        farewells.set(message.term, nowMs);
    });
  },
};
