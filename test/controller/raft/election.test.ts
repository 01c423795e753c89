import { describe, expect, test } from "vitest";
import { Script } from "./transcript.js";

describe("elections", () => {
  test("pre-votes come first, votes are sent once durable, and the leader is ready once its no-op is committed and applied", () => {
    const s = new Script([1, 2, 3]);
    s.timeout(1).deliver(1, 2).deliver(2, 1);
    expect(s.said()).toMatchInlineSnapshot(`
      "1→2 pre-vote t2 last 1@1
      1→3 pre-vote t2 last 1@1
      2→1 pre-vote granted t2
      1 saves t2 vote 1
      1 follows nobody t2"
    `);
    s.sync(1).deliver(1, 2);
    expect(s.said()).toMatchInlineSnapshot(`
      "1→2 vote t2 last 1@1
      1→3 vote t2 last 1@1
      2 saves t2 vote none
      2 saves t2 vote 1
      2 follows nobody t2"
    `);
    s.sync(2).deliver(2, 1);
    expect(s.said()).toMatchInlineSnapshot(`
      "2→1 vote granted t2
      1 appends 2@2=noop
      1→2 append t2 after 1@1: 2@2=noop, commit 0
      1→3 append t2 after 1@1: 2@2=noop, commit 0
      1 leads t2"
    `);
    s.deliver(1, 2).sync(1, 2).deliver(2, 1);
    expect(s.said()).toMatchInlineSnapshot(`
      "2 appends 2@2=noop
      2 follows 1 t2
      2→1 has t2 up to 2, on disk 2
      1→2 append t2 after 2@2: nothing, commit 2
      1→3 append t2 after 1@1: nothing, commit 2
      1 applies 1@1=members 2@2=noop
      1 leads t2, ready"
    `);
  });

  test("a new leader knows how long its predecessor has been silent, unless the predecessor votes for it", () => {
    const s = new Script([1, 2, 3]).timeout(1).settle().run(1_000);
    const heardMs = s.raft(2).heardMs;
    for (const id of [2, 3]) s.cut(1, id).cut(id, 1);
    s.timeout(2).wait(1_000).timeout(2).deliver(2, 3).deliver(3, 2).sync(2).deliver(2, 3).sync(3).deliver(3, 2);
    const { role } = s.raft(2);
    expect(role.name === "leader" && role.progress.get(s.key(1))?.heardMs).toBe(heardMs);
    expect(role.name === "leader" && role.progress.get(s.key(3))?.heardMs).toBeGreaterThan(heardMs);
  });

  test("a single voter leads when its own vote is durable, and commits when its own entry is", () => {
    const s = new Script([1]);
    s.timeout(1);
    expect(s.said()).toMatchInlineSnapshot(`
      "1 saves t2 vote 1
      1 follows nobody t2"
    `);
    s.sync(1);
    expect(s.said()).toMatchInlineSnapshot(`
      "1 appends 2@2=noop
      1 leads t2"
    `);
    s.sync(1);
    expect(s.said()).toMatchInlineSnapshot(`
      "1 applies 1@1=members 2@2=noop
      1 leads t2, ready"
    `);
  });

  test("a sent vote survives a crash, and an unwritten vote is never sent", () => {
    const s = new Script([1, 2, 3]);
    s.cut(1, 3).cut(2, 3);
    s.timeout(1).deliver(1, 2).deliver(2, 1).sync(1).deliver(1, 2).skip();
    s.crash(2).start(2);
    expect(s.inspect(2)).toMatchObject({ term: 1, votedFor: null }); // the vote had not been written
    s.skip().event(2, {
      kind: "message",
      from: s.key(3),
      message: { kind: "vote", term: 2, last: { index: 1, term: 1 }, transfer: false },
    });
    s.sync(2).crash(2).start(2).skip();
    s.event(2, {
      kind: "message",
      from: s.key(1),
      message: { kind: "vote", term: 2, last: { index: 1, term: 1 }, transfer: false },
    });
    expect(s.said()).toMatchInlineSnapshot(`"2→1 vote refused t2"`);
  });

  test("stepping down keeps the term's vote, so a second candidate in that term gets no vote", () => {
    const s = new Script([1, 2, 3]).elect(1);
    s.event(1, { kind: "disk", stalled: true }).skip();
    s.event(1, {
      kind: "message",
      from: s.key(3),
      message: { kind: "vote", term: 2, last: { index: 9, term: 2 }, transfer: true },
    });
    expect(s.said()).toMatchInlineSnapshot(`"1→3 vote refused t2"`);
    expect(s.inspect(1).votedFor).toBe(s.key(1));
  });

  test("a candidate with a less up-to-date log gets neither pre-vote nor vote", () => {
    const s = new Script([1, 2, 3]).elect(1);
    s.isolate(3).propose(1, "x").settle().crash(1).heal().wait(2000).skip();
    s.timeout(3).settle();
    expect(s.said()).toMatchInlineSnapshot(`
      "3→1 pre-vote t3 last 2@2
      3→2 pre-vote t3 last 2@2
      3 follows nobody t2
      2→3 pre-vote refused t2"
    `);
    s.event(2, {
      kind: "message",
      from: s.key(3),
      message: { kind: "vote", term: 9, last: { index: 2, term: 2 }, transfer: false },
    }).settle();
    expect(s.said()).toMatchInlineSnapshot(`
      "2 saves t9 vote none
      2→3 vote refused t9
      2 follows nobody t9
      3 saves t9 vote none
      3 follows nobody t9"
    `);
  });

  test("a node that cannot persist a vote grants no pre-vote, so that an unelectable candidate does not keep raising the term", () => {
    const s = new Script([1, 2, 3]).elect(1);
    s.event(2, { kind: "disk", stalled: true }).crash(1).wait(2000).skip();
    s.timeout(3).settle();
    expect(s.said()).toMatchInlineSnapshot(`
      "3→1 pre-vote t3 last 2@2
      3→2 pre-vote t3 last 2@2
      3 follows nobody t2
      2→3 pre-vote refused t2"
    `);
  });

  test("of two simultaneous pre-candidates, the node with the higher id waits", () => {
    const s = new Script([1, 2, 3]);
    s.timeout(1).timeout(2).settle();
    expect(s.said()).toMatchInlineSnapshot(`
      "1→2 pre-vote t2 last 1@1
      1→3 pre-vote t2 last 1@1
      2→1 pre-vote t2 last 1@1
      2→3 pre-vote t2 last 1@1
      2→1 pre-vote granted t2
      3→1 pre-vote granted t2
      1→2 pre-vote granted t2
      3→2 pre-vote granted t2
      1 saves t2 vote 1
      1 follows nobody t2
      1→2 vote t2 last 1@1
      1→3 vote t2 last 1@1
      2 saves t2 vote none
      2 saves t2 vote 1
      2 follows nobody t2
      3 saves t2 vote none
      3 saves t2 vote 1
      3 follows nobody t2
      2→1 vote granted t2
      3→1 vote granted t2
      1 appends 2@2=noop
      1→2 append t2 after 1@1: 2@2=noop, commit 0
      1→3 append t2 after 1@1: 2@2=noop, commit 0
      1 leads t2
      2 appends 2@2=noop
      2 follows 1 t2
      3 appends 2@2=noop
      3 follows 1 t2
      2→1 has t2 up to 2, on disk 2
      3→1 has t2 up to 2, on disk 2
      1→2 append t2 after 2@2: nothing, commit 2
      1→3 append t2 after 1@1: nothing, commit 2
      1 applies 1@1=members 2@2=noop
      1 leads t2, ready
      2→1 has t2 up to 2, on disk 2
      2 applies 1@1=members 2@2=noop
      3→1 has t2 up to 1, on disk 1
      3 applies 1@1=members"
    `);
  });

  test("a node that returns from a network partition keeps its term, and gets no pre-votes while the leader is active", () => {
    const s = new Script([1, 2, 3]).elect(1);
    s.isolate(3).run(10_000).settle();
    expect(s.inspect(3)).toMatchObject({ role: "prospective", term: 2 });
    s.heal().skip();
    s.cluster.now = s.raft(3).electionAtMs; // node 3 requests pre-votes before it hears from the leader
    s.event(3, { kind: "tick" }).settle();
    expect(s.said()).toMatchInlineSnapshot(`
      "3→1 pre-vote t3 last 2@2
      3→2 pre-vote t3 last 2@2
      1→3 pre-vote refused t2
      2→3 pre-vote refused t2"
    `);
    s.run(5000);
    expect(s.inspect(1)).toMatchObject({ role: "leader", term: 2 });
    expect(s.inspect(3).leader).toBe(s.key(1));
  });

  test("a follower with an active leader ignores a vote request of a higher term, except in a leadership transfer", () => {
    const s = new Script([1, 2, 3]).elect(1);
    const vote = (transfer: boolean) =>
      ({
        kind: "message",
        from: s.key(3),
        message: { kind: "vote", term: 7, last: { index: 9, term: 6 }, transfer },
      }) as const;
    s.event(2, vote(false));
    expect(s.said()).toMatchInlineSnapshot(`"2→3 vote refused t2"`);
    s.event(2, vote(true)).sync(2);
    expect(s.said()).toMatchInlineSnapshot(`
      "2 saves t7 vote none
      2 saves t7 vote 3
      2 follows nobody t7
      2→3 vote granted t7"
    `);
  });

  test("a leader that gets no responses steps down within an election timeout, before it could serve anything stale", () => {
    const s = new Script([1, 2, 3]).elect(1);
    s.cut(2, 1).cut(3, 1); // the leader can send but receives nothing
    for (let i = 0; i < 20 && s.inspect(1).role === "leader"; i++) s.timeout(1);
    s.skip();
    expect(s.inspect(1)).toMatchObject({ role: "prospective", leader: null, term: 2 });
    s.heal().settle().wait(1500).timeout(2).settle().skip();
    expect([s.inspect(1).role, s.inspect(2).role, s.inspect(3).role].filter((role) => role === "leader")).toEqual([
      "leader",
    ]);
  });

  test("a pre-vote that arrives just before the leader's death is detected is granted on detection", () => {
    const s = new Script([1, 2, 3]).elect(1);
    s.propose(1, "a").settle().timeout(1).settle().skip();
    const killedAt = s.cluster.now;
    s.crash(1).skip();
    s.event(2, { kind: "disconnected", peer: s.key(1), refused: true });
    s.timeout(2).settle();
    expect(s.said()).toContain("3→2 pre-vote refused t2");
    s.event(3, { kind: "disconnected", peer: s.key(1), refused: true });
    s.settle();
    expect([s.inspect(2).role, s.inspect(3).role, s.cluster.now]).toEqual(["leader", "follower", killedAt]);
  });

  test("a leader whose process has exited is replaced immediately by the voters that detect it", () => {
    const s = new Script([1, 2, 3]).elect(1);
    s.propose(1, "a").settle().timeout(1).settle().skip();
    const killedAt = s.cluster.now;
    s.crash(1).skip(); // the connections are lost, but no node has tried to reconnect yet
    s.event(2, { kind: "disconnected", peer: s.key(1), refused: true });
    s.timeout(2).settle(); // node 3 has not detected the exit, and rejects the pre-vote
    expect(s.said()).toMatchInlineSnapshot(`
      "2 follows nobody t2
      2→1 pre-vote t3 last 3@2
      2→3 pre-vote t3 last 3@2
      3→2 pre-vote refused t2"
    `);
    s.wait(101); // too late for node 3 to grant node 2's earlier pre-vote
    s.event(3, { kind: "disconnected", peer: s.key(1), refused: true });
    s.timeout(3).settle();
    expect(s.said()).toMatchInlineSnapshot(`
      "3 follows nobody t2
      3→1 pre-vote t3 last 3@2
      3→2 pre-vote t3 last 3@2
      2→3 pre-vote granted t3
      3 saves t3 vote 3
      3 follows nobody t3
      3→1 vote t3 last 3@2
      3→2 vote t3 last 3@2
      2 saves t3 vote none
      2 saves t3 vote 3
      2 follows nobody t3
      2→3 vote granted t3
      3 appends 4@3=noop
      3→1 append t3 after 3@2: 4@3=noop, commit 3
      3→2 append t3 after 3@2: 4@3=noop, commit 3
      3 leads t3
      2 appends 4@3=noop
      2 follows 3 t3
      2→3 has t3 up to 4, on disk 4
      3→1 append t3 after 3@2: nothing, commit 4
      3→2 append t3 after 4@3: nothing, commit 4
      3 applies 4@3=noop
      3 leads t3, ready
      2→3 has t3 up to 4, on disk 4
      2 applies 4@3=noop"
    `);
    expect(s.cluster.now - killedAt).toBeLessThan(150);
  });

  test("a leader with a stalled disk stops heartbeats, accepts nothing, and does not campaign until the disk recovers", () => {
    const s = new Script([1, 2, 3]).elect(1);
    s.propose(1, "never on my disk").skip();
    s.event(1, { kind: "disk", stalled: true });
    s.propose(1, "too late").timeout(1);
    expect(s.said()).toMatchInlineSnapshot(`
      "1 follows nobody t2
      1 takes no proposal"
    `);
    s.event(1, { kind: "disk", stalled: false }).timeout(1);
    expect(s.said()).toMatchInlineSnapshot(`
      "1→2 pre-vote t3 last 3@2
      1→3 pre-vote t3 last 3@2"
    `);
  });

  test("in a leadership transfer, proposals wait while the target catches up and campaigns immediately", () => {
    const s = new Script([1, 2, 3]).elect(1);
    s.propose(1, "a")
      .event(1, { kind: "transfer", to: s.key(2) })
      .propose(1, "b")
      .settle();
    expect(s.said()).toMatchInlineSnapshot(`
      "1 appends 3@2=a
      1→2 append t2 after 2@2: 3@2=a, commit 2
      1→3 append t2 after 2@2: 3@2=a, commit 2
      1 takes no proposal
      2 appends 3@2=a
      3 appends 3@2=a
      2→1 has t2 up to 3, on disk 3
      3→1 has t2 up to 3, on disk 3
      1→2 append t2 after 3@2: nothing, commit 3
      1→3 append t2 after 3@2: nothing, commit 3
      1→2 timeout-now t2
      1 applies 3@2=a
      2→1 has t2 up to 3, on disk 3
      2 applies 3@2=a
      3→1 has t2 up to 3, on disk 3
      3 applies 3@2=a
      2 saves t3 vote 2
      2 follows nobody t3
      1→2 timeout-now t2
      2→1 vote t3 last 3@2 transfer
      2→3 vote t3 last 3@2 transfer
      1 saves t3 vote none
      1 saves t3 vote 2
      1 follows nobody t3
      3 saves t3 vote none
      3 saves t3 vote 2
      3 follows nobody t3
      1→2 vote granted t3
      3→2 vote granted t3
      2 appends 4@3=noop
      2→1 append t3 after 3@2: 4@3=noop, commit 3
      2→3 append t3 after 3@2: 4@3=noop, commit 3
      2 leads t3
      1 appends 4@3=noop
      1 follows 2 t3
      3 appends 4@3=noop
      3 follows 2 t3
      1→2 has t3 up to 4, on disk 4
      3→2 has t3 up to 4, on disk 4
      2→1 append t3 after 4@3: nothing, commit 4
      2→3 append t3 after 3@2: nothing, commit 4
      2 applies 4@3=noop
      2 leads t3, ready
      1→2 has t3 up to 4, on disk 4
      1 applies 4@3=noop
      3→2 has t3 up to 3, on disk 3"
    `);
    expect(s.inspect(2)).toMatchObject({ role: "leader", term: 3 });
  });

  test("a leadership transfer to an unresponsive target ends after an election timeout, and proposals resume", () => {
    const s = new Script([1, 2, 3]).elect(1);
    s.crash(2)
      .skip()
      .event(1, { kind: "transfer", to: s.key(2) })
      .propose(1, "a");
    expect(s.said()).toMatchInlineSnapshot(`
      "1→2 timeout-now t2
      1 takes no proposal"
    `);
    for (let i = 0; i < 10; i++) s.timeout(1).settle();
    s.skip().propose(1, "b").settle();
    expect(s.said()).toContain("1 applies");
  });

  test.each([
    [
      "1 and 3 do not reach each other",
      3,
      [
        [1, 3],
        [3, 1],
      ],
    ],
    ["the link from one node to the leader is down", 3, [[2, 1]]],
    [
      "five nodes, where 4 reaches only 2, and 5 only 3",
      5,
      [
        [1, 3],
        [3, 1],
        [4, 1],
        [1, 4],
        [4, 3],
        [3, 4],
        [4, 5],
        [5, 4],
        [5, 1],
        [1, 5],
        [5, 2],
        [2, 5],
      ],
    ],
  ] as const)("%s: a stable leader is elected", (_, size, cuts) => {
    const s = new Script(Array.from({ length: size }, (__, i) => i + 1)).elect(1);
    for (const [from, to] of cuts) s.cut(from, to);
    s.run(10_000);
    const leader = s.cluster.leader();
    expect(leader).not.toBeNull();
    const terms = s.cluster.leaders.size;
    s.run(60_000);
    expect(s.cluster.leaders.size - terms).toBeLessThanOrEqual(1);
    expect(s.cluster.propose("still")).toBe(true);
  });
});
