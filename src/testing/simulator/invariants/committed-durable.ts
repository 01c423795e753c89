import { isMajority } from "../probes/raft-probe.js";
import { type Invariant } from "./invariant.js";

export const committedDurable: Invariant = {
  name: "committed-durable",
  source: "Raft §5.3",
  says: "If all nodes lost power at any moment, a majority of voters would still have every committed entry.",
  only: "raft",
  watch(run, { raft }, violate) {
    const check = (when: string) => {
      const fact = raft.committed[raft.committedEnd];
      if (fact === null || fact === undefined) return;
      const written = [raft.membersCommitted, ...[...raft.nodes.values()].map((node) => node.lastWritten?.inForce)];
      const known = [...written.map((one) => one?.members), ...raft.countedBy(fact, raft.newestTerm)];
      const keeps = (key: string, id: number) => {
        const node = raft.nodes.get(id);
        if (node === undefined || run.isDamaged(id)) return node !== undefined;
        const fromTheStart = (node.firstDurable ?? 1) <= node.snapshotIndex + 1; // without earlier entries it is useless
        return node.key === key && node.keeps(fact) && fromTheStart;
      };
      if (known.some((members) => members != null && isMajority(members, keeps))) return;
      const ends = [...raft.nodes.values()].map((node) => `node ${node.id} up to ${node.durableEnd}`).join(", ");
      violate(`${when}, committed entry ${fact.index} of term ${fact.term} is not on a majority of disks: ${ends}`);
    };
    let due: string | null = null;
    raft.onCommitAnnounced.on(({ index }) => (due = `when ${index} was committed`));
    raft.onCut.on(({ node }) => (due ??= `after node ${node.id} cut its log`));
    raft.onDiskInvalidated.on((node) => (due = `after the disk of node ${node.id} lost data`));
    return {
      onEvent() {
        if (due === null) return;
        const when = due;
        due = null;
        check(when);
      },
      scan: () => check("at a scan"),
    };
  },
};
