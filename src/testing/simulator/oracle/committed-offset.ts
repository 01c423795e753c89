import { getOrInsert } from "../maps.js";
import { Generations } from "./generations.js";
import type { Commit } from "./history.js";
import type { Partition } from "./operation.js";
import type { Rule } from "./rule.js";

interface Candidate {
  /** -1 if there is none, initially or after expiry. */
  readonly offset: number;
  readonly commit: Commit | null;
  /** Earliest time at which it can have taken effect. */
  readonly fromMs: number;
  /** Time by which it had certainly taken effect: it was acknowledged or read. */
  doneMs: number;
  /** Time at which a later one had certainly replaced it. Earlier requests may still return it. */
  goneMs: number;
}

const REMEMBER_MS = 600_000; // longer than any response takes
const none = (fromMs: number): Candidate => ({ offset: -1, commit: null, fromMs, doneMs: -Infinity, goneMs: Infinity });

/**
 * A group's committed offset of a partition is a register. A commit without a response may take effect late, but not after
 * a newer generation has started. Once an offset was read, later requests return nothing older. After a group may have been
 * empty for offsets.retention.minutes, there may be no offset until the next commit.
 */
export const committedOffset: Rule = {
  name: "committed-offset",
  source: "KIP-211; Jepsen's report on Bufstream",
  says: "OffsetFetch returns the last acknowledged commit, or a later one that got no response.",
  watch({ allowances, cover }, violate) {
    /** Group → partition number → possible commits. */
    const registers = new Map<string, Map<number, Candidate[]>>();
    const generations = new Generations(allowances);
    const ofGroup = (group: string) => getOrInsert(registers, group, () => new Map());
    const register = (group: string, { number }: Partition) =>
      getOrInsert(ofGroup(group), number, () => [none(-Infinity)]);

    /** One of these has taken effect, so commits before all of them are replaced. */
    function inForce(candidates: readonly Candidate[], some: readonly Candidate[], atMs: number): void {
      const [only, ...others] = some;
      if (only !== undefined && others.length === 0) only.doneMs = Math.min(only.doneMs, atMs);
      for (const one of candidates)
        if (one.goneMs === Infinity && some.every((later) => isBefore(one, later))) one.goneMs = atMs;
    }

    /** Whether `earlier` can no longer take effect after `later`. */
    function isBefore(earlier: Candidate, later: Candidate): boolean {
      if (later.commit === null) return earlier.fromMs < later.fromMs; // offsets do not expire while the group has members
      if (earlier.commit === null || earlier.doneMs < Infinity) return earlier.doneMs < later.fromMs;
      return generations.newest(later.commit.member.group, later.fromMs) > earlier.commit.generation;
    }

    /** Adds a possible expiry. Called before newer activity of the group is noted. */
    function expire(group: string, atMs: number): void {
      const fromMs = generations.expiresMs(group);
      if (fromMs > atMs) return;
      for (const candidates of ofGroup(group).values())
        if (!candidates.some((one) => one.fromMs === fromMs && one.commit === null && one.goneMs === Infinity))
          candidates.push(none(fromMs));
    }

    return (entry) => {
      if (entry.f === "assigned") expire(entry.assigned.member.group, entry.atMs);
      else if (entry.f === "commit") {
        const { commit } = entry;
        const { group } = commit.member;
        const candidates = register(group, commit.partition);
        if (entry.type === "invoke")
          candidates.push({
            offset: commit.offset,
            commit,
            fromMs: commit.invokedMs,
            doneMs: Infinity,
            goneMs: Infinity,
          });
        else if (entry.type === "ok") {
          expire(group, entry.atMs);
          const acknowledged = candidates.find((one) => one.commit === commit);
          if (acknowledged !== undefined) inForce(candidates, [acknowledged], entry.atMs);
          ofGroup(group).set(
            commit.partition.number,
            candidates.filter((one) => one.goneMs > entry.atMs - (allowances.offsetFetchMaxMs ?? REMEMBER_MS)),
          );
        } else if (entry.type === "fail")
          ofGroup(group).set(
            commit.partition.number,
            candidates.filter((one) => one.commit !== commit),
          );
      } else if (entry.f === "committed") {
        const { member, partition, offset, invokedMs } = entry.shown;
        const candidates = register(member.group, partition);
        expire(member.group, entry.atMs);
        const possible = candidates.filter((one) => one.goneMs >= invokedMs);
        const read = possible.filter((one) => one.offset === offset);
        if (read.length > 0) {
          if (offset === -1 && read.every((one) => one.fromMs > -Infinity)) cover("committed offset expired");
          return inForce(candidates, read, entry.atMs);
        }
        const may = [...new Set(possible.map((one) => one.offset))];
        violate(
          `${member.group}: ${member.name} requested the committed offset of ${partition.text} at ${Math.round(invokedMs)} ms and got ${offset}; expected ${may.slice(-8).join(" or ")}${may.length > 8 ? " …" : ""}`,
        );
      }
      generations.note(entry);
    };
  },
};
