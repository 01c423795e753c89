/** Rules for consumer groups and their committed offsets. */
import { getOrInsert } from "../map-helpers.js";
import { GroupGenerations } from "./group-generations.js";
import type { Commit } from "./client-operation-history.js";
import type { Partition } from "./client-operation-types.js";
import type { Rule } from "./rule-interface.js";

export const groupOwner: Rule = {
  name: "group-owner",
  source: "Kafka's group protocol: a generation has one assignment",
  says: "In each generation of a group, a partition is assigned to only one member.",
  watch({ allowances }, violate) {
    const owners = new Map<string, string>();
    const generations = new GroupGenerations(allowances);
    return (entry) => {
      generations.note(entry); // a group that was deleted and created again reuses generation numbers
      if (entry.f !== "assigned") return;
      const { member, generation, instance, partitions, memberId } = entry.assigned;
      const name = instance ?? memberId;
      for (const partition of partitions) {
        const key = `${member.group} ${generations.life(member.group)} ${generation} ${partition.number}`;
        const owner = owners.get(key);
        if (owner !== undefined && owner !== name)
          return violate(
            `${member.group}: in generation ${generation} ${partition.text} is assigned to ${owner} and to ${name} (${member.name})`,
          );
        owners.set(key, name);
      }
    };
  },
};

interface Holder {
  readonly name: string;
  readonly heardMs: number;
}

/**
 * The shortest time after which a member is fenced because it is silent or does not release partitions. Clocks may run
 * at twice their speed.
 */
const FENCED_MS = 6_000 / 2 - 100;

/** This is checked only for members with a recent heartbeat, since others may have been fenced without knowing it. */
export const oneHolder: Rule = {
  name: "one-holder",
  source: "KIP-848",
  says: "A member of a consumer group gets a partition only after the previous owner has released it or was fenced.",
  watch(_, violate) {
    /** Group → partition → owner. */
    const groups = new Map<string, Map<Partition, Holder>>();
    return (entry) => {
      if (entry.f !== "held") return;
      const { member, partitions, heardMs } = entry.held;
      const holders = getOrInsert(groups, member.group, () => new Map());
      for (const [partition, { name }] of holders)
        if (name === member.name && !partitions.includes(partition)) holders.delete(partition);
      for (const partition of partitions) {
        const before = holders.get(partition);
        holders.set(partition, { name: member.name, heardMs });
        if (before !== undefined && before.name !== member.name && entry.atMs < before.heardMs + FENCED_MS)
          return violate(
            `${member.group}: ${member.name} got ${partition.text}, which ${before.name} still owns; its last heartbeat was at ${Math.round(before.heardMs)} ms`,
          );
      }
    };
  },
};

/**
 * A member that joins after another member received its assignment must not get an older generation, unless the group
 * was deleted.
 */
export const generationBack: Rule = {
  name: "generation-back",
  source: "Kafka's group protocol: each rebalance raises the generation",
  says: "A group's generation never decreases.",
  watch({ allowances }, violate) {
    const generations = new GroupGenerations(allowances);
    return (entry) => {
      if (entry.f === "assigned") {
        const { member, generation, joinedMs } = entry.assigned;
        const before = generations.newest(member.group, joinedMs);
        if (generation < before && !generations.mayBeDeleted(member.group, entry.atMs)) {
          violate(
            `${member.group}: ${member.name} joined at ${Math.round(joinedMs)} ms and got generation ${generation}, but generation ${before} had already started`,
          );
        }
      }
      generations.note(entry);
    };
  },
};

export const oldGenerationCommit: Rule = {
  name: "old-generation-commit",
  source: "Kafka's OffsetCommit: ILLEGAL_GENERATION",
  says: "After a new group generation has started, offset commits from older generations are rejected, even if the coordinator changes.",
  watch({ allowances, cover }, violate) {
    const generations = new GroupGenerations(allowances);
    return (entry) => {
      generations.note(entry);
      if (entry.f !== "commit" || entry.type !== "ok") return;
      const { member, generation, invokedMs, partition, offset } = entry.commit;
      const newest = generations.newest(member.group, invokedMs);
      if (newest > generation)
        violate(
          `${member.group}: ${member.name} committed ${partition.text} at ${offset} in generation ${generation}, after generation ${newest} had started`,
        );
      else if (newest === generation && newest > 1) cover("commit of a later generation acknowledged");
    };
  },
};

interface Candidate {
  /** The committed offset, or -1 before the first commit and after expiry. */
  readonly offset: number;
  readonly commit: Commit | null;
  /** The earliest time at which the commit can have taken effect. */
  readonly fromMs: number;
  /** The time by which the commit had certainly taken effect, because it was acknowledged or read. */
  doneMs: number;
  /** The time by which a later commit had certainly replaced this commit. Earlier requests may still return it. */
  goneMs: number;
}

const REMEMBER_MS = 600_000; // longer than any response takes
const none = (fromMs: number): Candidate => ({ offset: -1, commit: null, fromMs, doneMs: -Infinity, goneMs: Infinity });

/**
 * A group's committed offset of a partition is a register. A commit without a response may take effect late, but not
 * after a newer generation has started. Once an offset was read, later requests return nothing older. After a group
 * may have been empty for offsets.retention.minutes, there may be no offset until the next commit.
 */
export const committedOffset: Rule = {
  name: "committed-offset",
  source: "KIP-211; Jepsen's report on Bufstream",
  says: "OffsetFetch returns the last acknowledged commit, or a later commit for which the client received no response.",
  watch({ allowances, cover }, violate) {
    /** Group → partition number → possible commits. */
    const registers = new Map<string, Map<number, Candidate[]>>();
    const generations = new GroupGenerations(allowances);
    const ofGroup = (group: string) => getOrInsert(registers, group, () => new Map());
    const register = (group: string, { number }: Partition) =>
      getOrInsert(ofGroup(group), number, () => [none(-Infinity)]);

    /**
     * Records that one of the commits in `some` has taken effect, which replaces the commits that precede all of them.
     */
    function inForce(candidates: readonly Candidate[], some: readonly Candidate[], atMs: number): void {
      const [only, ...others] = some;
      if (only !== undefined && others.length === 0) only.doneMs = Math.min(only.doneMs, atMs);
      for (const candidate of candidates)
        if (candidate.goneMs === Infinity && some.every((later) => isBefore(candidate, later))) candidate.goneMs = atMs;
    }

    /** Whether `earlier` can no longer take effect after `later`. */
    function isBefore(earlier: Candidate, later: Candidate): boolean {
      // Offsets do not expire while the group has members.
      if (later.commit === null) return earlier.fromMs < later.fromMs;
      if (earlier.commit === null || earlier.doneMs < Infinity) return earlier.doneMs < later.fromMs;
      return generations.newest(later.commit.member.group, later.fromMs) > earlier.commit.generation;
    }

    /** Adds a possible expiry. Called before newer activity of the group is noted. */
    function expire(group: string, atMs: number): void {
      const fromMs = generations.expiresMs(group);
      if (fromMs > atMs) return;
      for (const candidates of ofGroup(group).values())
        if (
          !candidates.some(
            (candidate) => candidate.fromMs === fromMs && candidate.commit === null && candidate.goneMs === Infinity,
          )
        )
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
          const acknowledged = candidates.find((candidate) => candidate.commit === commit);
          if (acknowledged !== undefined) inForce(candidates, [acknowledged], entry.atMs);
          ofGroup(group).set(
            commit.partition.number,
            candidates.filter(
              (candidate) => candidate.goneMs > entry.atMs - (allowances.offsetFetchMaxMs ?? REMEMBER_MS),
            ),
          );
        } else if (entry.type === "fail")
          ofGroup(group).set(
            commit.partition.number,
            candidates.filter((candidate) => candidate.commit !== commit),
          );
      } else if (entry.f === "committed") {
        const { member, partition, offset, invokedMs } = entry.shown;
        const candidates = register(member.group, partition);
        expire(member.group, entry.atMs);
        const possible = candidates.filter((candidate) => candidate.goneMs >= invokedMs);
        const read = possible.filter((candidate) => candidate.offset === offset);
        if (read.length > 0) {
          if (offset === -1 && read.every((candidate) => candidate.fromMs > -Infinity))
            cover("committed offset expired");
          return inForce(candidates, read, entry.atMs);
        }
        const may = [...new Set(possible.map((candidate) => candidate.offset))];
        violate(
          `${member.group}: ${member.name} requested the committed offset of ${partition.text} at ${Math.round(invokedMs)} ms and got ${offset}; expected ${may.slice(-8).join(" or ")}${may.length > 8 ? " …" : ""}`,
        );
      }
      generations.note(entry);
    };
  },
};
