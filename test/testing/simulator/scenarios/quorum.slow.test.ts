/** Quorum leadership, and which entries a leader may treat as committed. Scenarios C9 to C12, C14 and C25. */
import { expect } from "vitest";
import { scenario } from "./stage/scenario.js";

scenario(
  "C9, Raft's figure 8: an entry of an older term is on a majority of disks: it is not committed by that, and a later leader may drop it",
  { nodes: 5, controller: 1 },
  async (on) => {
    const { raft } = on.stage.probes;
    on.cut([1, 2], [3, 4, 5]);
    const before = on.quorum(1)?.lastIndex ?? 0;
    const x = on.createTopic("x", [1], {}, 1);
    await on.until(
      "the entry is on two disks",
      () => (on.quorum(1)?.durableIndex ?? 0) > before && (on.quorum(2)?.durableIndex ?? 0) > before,
    );
    const index = before + 1;
    const { term: oldTerm } = raft.facts.at(index)[0] ?? { term: 0 };

    // Another node becomes leader, and dies with only the first entry of its term.
    await on.until("one of the others leads", () => [3, 4, 5].includes(on.controller() ?? 0));
    const fifth = on.controller() ?? 0;
    const [third = 0, fourth = 0] = [3, 4, 5].filter((id) => id !== fifth);
    on.cut(
      [fifth],
      [1, 2, 3, 4, 5].filter((id) => id !== fifth),
    );
    await on.until(
      "its first entry is on its own disk",
      () => on.quorum(fifth)?.durableIndex === on.quorum(fifth)?.lastIndex,
    );

    // The first leader returns and replicates its old entry to a third disk. The first entry of the new term stays on
    // two disks.
    on.stallDisk(2);
    on.heal();
    on.cut(
      [fifth],
      [1, 2, 3, 4, 5].filter((id) => id !== fifth),
    );
    await on.until("the first leader leads again", () => on.controller() === 1);
    on.cut([fourth], [1, 2, third]);
    await on.until("the old entry is on a third disk", () => (on.quorum(third)?.durableIndex ?? 0) > index);
    await on.pass(500);
    expect(on.controller()).toBe(1);
    expect([1, 2, third].map((id) => (on.quorum(id)?.durableIndex ?? 0) >= index)).toEqual([true, true, true]);
    expect(raft.committedEnd).toBeLessThan(index);

    on.kill(1, third);
    on.powerLoss(2);
    on.healDisk(2);
    on.heal();
    on.start(2);
    await on.until("the fifth leads, and commits", () => on.controller() === fifth && raft.committedEnd >= index);
    expect(raft.committed[index]?.term).not.toBe(oldTerm);
    expect(on.stage.probes.metadata.image.topic("x")).toBeNull();
    expect(await on.end("who asked for the topic has an answer", x)).not.toBe("NONE");
  },
);

scenario(
  "C10: a voter loses its power when it is asked for its vote, when the vote is on its disk, and when it has left: it votes once a term",
  { nodes: 3, controller: 1 },
  async (on) => {
    const { raft } = on.stage.probes;
    const seen = { asked: 0, durable: 0, granted: 0 };
    let voter = 0;
    raft.onVote.on(({ node, to, message }) => {
      if (message.kind === "vote") voter = to;
      if (message.kind === "vote") seen.asked++;
      else if (node.id === voter) seen.granted++;
    });
    raft.onVoteDurable.on(
      ({ node, now }) =>
        void (node.id === voter && now.votedFor !== null && !now.votedFor.startsWith(`${voter}/`) && seen.durable++),
    );

    for (const moment of ["asked", "durable", "granted"] as const) {
      const leader = on.controller() ?? 0;
      const before = seen[moment];
      on.kill(leader);
      await on.until(`a vote is ${moment}`, () => seen[moment] > before && voter !== leader);
      const [crashed, term] = [voter, Math.max(...[1, 2, 3].map((id) => on.quorum(id)?.term ?? 0))];
      const candidate = 6 - leader - crashed;
      on.powerLoss(crashed);
      await on.pass(20); // lets messages sent before the power loss arrive
      on.freeze(candidate);
      on.start(leader, crashed);
      await on.until(
        "the other two elect somebody",
        () =>
          on.controller() !== null &&
          on.controller() !== candidate &&
          (on.quorum(on.controller() ?? 0)?.term ?? 0) >= term,
      );
      on.resume(candidate);
      await on.until(
        "all follow one leader",
        () => new Set([1, 2, 3].map((id) => on.quorum(id)?.leader)).size === 1 && on.controller() !== null,
      );
    }
  },
);

scenario(
  "C10: two candidates who do not see each other ask a third for its vote in one term: one of them gets it",
  { nodes: 3, controller: 3 },
  async (on) => {
    const asked: number[] = [];
    const granted: number[] = [];
    on.stage.probes.raft.onVote.on(
      ({ node, to, message }) =>
        void (message.kind === "vote"
          ? to === 3 && asked.push(message.term)
          : node.id === 3 && granted.push(message.term)),
    );
    on.kill(3);
    on.cut([1], [2]);
    await on.until("nobody leads", () => on.quorum(1)?.leader === null && on.quorum(2)?.leader === null);
    const whether = (id: number) => on.preVotes.some(({ from, to }) => from === id && to === 3);
    on.preVotes.length = 0;
    on.start(3);
    await on.until("one asks whether it could win", () => whether(1) || whether(2));
    on.hold(3, 1);
    on.hold(3, 2);
    await on.until("both do", () => whether(1) && whether(2));
    await on.pass(5);
    on.heal(); // both receive their pre-vote responses at the same time
    on.cut([1], [2]);
    await on.until("both have asked", () => new Set(asked).size < asked.length);
    await on.until("one of them leads", () => on.controller() !== null);
    expect(new Set(granted).size).toBe(granted.length);
  },
);

scenario(
  "C11, raft-dev 2015: a new leader changes no voters before an entry of its own term is committed",
  { nodes: 4, controller: 1 },
  async (on) => {
    const voters = (id: number) => on.quorum(id)?.voters.map((one) => one.id) ?? [];
    const remove = (by: number, id: number) => {
      const quorum = on.stage.cluster.node(by).current?.controller?.quorum;
      const member = quorum?.status().voters.find((one) => one.id === id);
      if (quorum === undefined || member === undefined) throw new Error(`node ${by} knows voter ${id}`);
      return on.begin(`removing voter ${id}`, () =>
        quorum.changeVoters({ kind: "remove-voter", id: member.id, directoryId: member.directoryId }),
      );
    };
    on.cut([1], [2, 3, 4]);
    remove(1, 4);
    await on.until("the first leader has a membership of its own", () => voters(1).length === 3);
    await on.until("another one leads", () => (on.controller() ?? 1) !== 1);
    const second = on.controller() ?? 0;
    on.cut(
      [second],
      [2, 3, 4].filter((id) => id !== second),
    ); // the new leader's first entry is not committed yet
    const early = await on.end("it is asked to remove the first", remove(second, 1));
    expect(early).toMatchObject({ ok: false, error: "in-progress" });
    expect(voters(second)).toEqual([1, 2, 3, 4]);
    on.heal();
    await on.until("the four are one quorum again", () =>
      [1, 2, 3, 4].every((id) => voters(id).length === 4 && on.quorum(id)?.leader === on.controller()),
    );
  },
);

scenario(
  "C12, Cloudflare 2020: two nodes see each other only through a third: there is a leader, and terms stand still",
  { nodes: 3, controller: 1 },
  async (on) => {
    const terms = () => [1, 2, 3].map((id) => on.quorum(id)?.term);
    const before = terms();
    on.cut([1], [3]);
    await on.pass(60_000);
    expect(on.controller()).toBe(1);
    expect(terms()).toEqual(before);
  },
);

scenario(
  "C12, Howard 2020: of five nodes two hang on one other each, and two do not see each other: there is a leader, and terms stand still",
  { nodes: 5, controller: 1 },
  async (on) => {
    on.cut([1], [3]);
    on.cut([4], [1, 3, 5]);
    on.cut([5], [1, 2]);
    await on.pass(10_000);
    const terms = () => [1, 2, 3, 4, 5].map((id) => on.quorum(id)?.term);
    const before = terms();
    expect(on.controller()).not.toBeNull();
    await on.pass(60_000);
    expect(terms()).toEqual(before);
  },
);

scenario(
  "C14: the active controller was stopped with a topic to be made in its queue, and its successor made that topic: it does not say that it was the one",
  { nodes: 3, controller: 1 },
  async (on) => {
    on.freeze(1);
    const late = on.createTopic("x", [1], {}, 1);
    await on.until("another one leads the quorum", () => (on.controller() ?? 1) !== 1);
    for (let made = ""; made !== "NONE" && made !== "TOPIC_ALREADY_EXISTS";)
      made = await on.end("its broker is answered", on.createTopic("x", [2], {}, 2));
    on.resume(1);
    expect(await on.end("the first one answers", late)).not.toBe("NONE");
  },
);

scenario(
  "C25: two voters committed while the third was down, and lose their power: the third leads with none of them before it has what they committed",
  { nodes: 3, controller: 1 },
  async (on) => {
    on.kill(1, 2, 3);
    on.start(1, 2);
    await on.until("two of three are a cluster", () => on.isServing(1) && on.isServing(2));
    expect(await on.end("x is made", on.createTopic("x", [1, 2]))).toBe("NONE");
    on.powerLoss(1, 2);
    on.start(2, 3);
    await on.until("another two lead", () => on.controller() !== null);
    await on.until("both have what was committed", () =>
      [2, 3].every((id) => (on.image(id)?.topic("x") ?? null) !== null),
    );
  },
);

scenario(
  "C25: of the two that know what was committed one has lost its disk: nobody leads until the other is back",
  { nodes: 3, controller: 1 },
  async (on) => {
    on.kill(3);
    expect(await on.end("x is made", on.createTopic("x", [1, 2]))).toBe("NONE");
    on.powerLoss(1, 2);
    on.wipe(1);
    on.start(1, 3);
    for (let i = 0; i < 15; i++) {
      await on.pass(1_000);
      expect(on.controller()).toBeNull();
    }
    on.start(2);
    await on.until(
      "the quorum leads with what was committed",
      () => (on.image(on.controller() ?? 0)?.topic("x") ?? null) !== null,
    );
    // Broker 2 never created the log of x, so only the replaced disk may have had records. Recovery requires an
    // operator.
    await on.until("all brokers serve", () => [1, 2, 3].every(on.isServing));
    await on.pass(5_000);
    const x = on.stage.probes.metadata.image.topic("x")?.partition(0);
    expect([x?.leader, x?.lastKnownElr]).toEqual([null, [1]]);
    expect(await on.end("x is deleted", on.deleteTopic("x", 2))).toBe("NONE");
  },
);
