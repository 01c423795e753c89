/** Diagrams show only known facts, and also describe them in text. */
import { describe, expect, test } from "vitest";
import { electionsIn, withLatestView } from "../../../src/console/drawings/role-history.js";
import { raftLogs } from "../../../src/console/drawings/raft-logs.js";
import { raftNodes } from "../../../src/console/drawings/raft-nodes.js";
import { captionsOf } from "../../../src/console/drawings/playback-steps.js";
import { timeLine } from "../../../src/console/drawings/node-role-timeline.js";
import { zookeeperNodes } from "../../../src/console/drawings/zookeeper.js";
import type {
  Absence,
  Lane,
  QuorumView,
  RaftMoment,
  RaftState,
  Span,
} from "../../../src/protocol/reports/quorum-view-types.js";
import { flawsOf, withClass, wordsOf } from "./shapes.js";

const FOLLOWER: RaftState = {
  role: "follower",
  term: 2,
  votedFor: null,
  leader: null,
  last: 3,
  terms: [1, 1, 2],
  internal: [],
  commit: 3,
  applied: 3,
};

function quorum(...nodes: readonly (Partial<RaftState> | Absence)[]): RaftMoment {
  return {
    kind: "raft",
    nodes: nodes.map((one, i) => ({
      id: i + 1,
      isVoter: true,
      ...(typeof one === "string" ? { absence: one, state: null } : { absence: null, state: { ...FOLLOWER, ...one } }),
    })),
    brokers: [],
    cuts: [],
  };
}

const span = (fromMs: number, role: Span["role"], term = 0): Span => ({ fromMs, role, term });

describe("roles and votes", () => {
  const IN_LEGEND = 2;

  test("each known vote is an arrow, and a node that is down has no term", () => {
    const { svg, says } = raftNodes(quorum({ role: "candidate", votedFor: 1 }, { votedFor: 1 }, "down"));
    expect(says).toBe(
      "No leader is known in term 2: winning requires 2 of 3 votes. Node 1 is a candidate in term 2, and has the votes of nodes 1 and 2. Node 3 is down.",
    );
    expect(withClass(svg, "arrow", "vote")).toHaveLength(2 + IN_LEGEND);
    expect(withClass(svg, "is-down").flatMap(wordsOf)).toEqual(["Node 3", "down", "term ?"]);
  });

  test("a leader of an old term is not the leader", () => {
    const { says } = raftNodes(
      quorum({ role: "leader", term: 1, votedFor: 1 }, { role: "leader", votedFor: 2 }, { votedFor: 2 }),
    );
    expect(says).toBe(
      "Node 2 leads in term 2, and has the votes of nodes 2 and 3. Node 1 still acts as the leader, in the old term 1.",
    );
  });

  test("no entries flow over a partitioned link", () => {
    const led = quorum({ role: "leader", leader: 1 }, { leader: 1 }, { leader: 1 });
    const flows = (moment: RaftMoment) => withClass(raftNodes(moment).svg, "entries").length;
    expect(flows(led) - flows({ ...led, cuts: [[1, 3]] })).toBe(1);
  });

  test.each([0, 1, 2, 4, 9, 16])("%i nodes can be drawn", (count) => {
    const moment = quorum(...Array.from({ length: count }, () => ({ votedFor: 1, term: 123_456, last: 9e9 })));
    expect([raftNodes(moment), raftLogs(moment, 300)].flatMap(({ svg }) => flawsOf(svg))).toEqual([]);
    expect(raftNodes(moment).says.includes("The first 9 of")).toBe(count > 9);
  });
});

test("a log shows its terms, what is not committed, and where it is unknown", () => {
  const { svg, says } = raftLogs(quorum({ last: 4, terms: [1, 2, 2] }, "silent"), 400);
  // the last item belongs to the legend
  expect(withClass(svg, "entry").flatMap(wordsOf)).toEqual(["··", "1", "2", "2", "··"]);
  expect(withClass(svg, "entry", "open").flatMap(wordsOf)).toEqual(["2"]);
  expect(wordsOf(svg)).toContain("its log is unknown");
  expect(says).toContain("ends at 4 (term 2) on node 1. It is known to be committed up to 3");
});

test("no leader is drawn for a ZooKeeper ensemble that is visible only through a client connection", () => {
  const servers = [{ name: "zk:2181", absence: null, mode: null, zxid: { epoch: 3, counter: 26 } }];
  const brokers = [{ id: 1, absence: "silent", state: null, isFenced: false } as const];
  const { svg, says } = zookeeperNodes({
    kind: "zookeeper",
    servers,
    brokers,
    znodes: { controller: 1, epoch: 4, brokers: [1] },
  });
  expect(wordsOf(svg)).toEqual(expect.arrayContaining(["role unknown", "0x30000001a", "session alive"]));
  expect(withClass(svg, "is-leader")).toEqual([]);
  expect(says).toContain("/controller still names broker 1");
});

test("a replaced entry is described as dropped, even if the log grows", () => {
  const captions = captionsOf(
    quorum({ last: 4, terms: [1, 1, 2, 2] }),
    quorum({ term: 3, last: 5, terms: [1, 1, 2, 3, 3] }),
  );
  expect(captions.map(({ text }) => text)).toEqual([
    "Node 1 adopts the newer term 3.",
    "Node 1 drops entry 4 of its log.",
    "Node 1 copies entries 4 to 5 from the leader.",
  ]);
});

test.each([
  [{ role: "leader", leader: 1 }, {}, "has heard from no majority within its timeout, steps down,"],
  [{ leader: 2 }, {}, "has timed out waiting for its leader,"],
  [{ leader: 2 }, "down", "has lost its leader,"],
  [{ role: "candidate" }, {}, "has not won its election in time,"],
  [{}, {}, "has no leader,"],
] as const)(
  "the caption for a pre-candidate that was %j, with a peer that is %j, says that it %s",
  (was, other, cause) => {
    const [caption] = captionsOf(quorum(was, other), quorum({ role: "pre-candidate" }, other));
    expect(caption?.text).toContain(`Node 1 ${cause} and requests pre-votes`);
  },
);

describe("over time", () => {
  const look = (atMs: number, spans: readonly Span[] | Absence): QuorumView =>
    typeof spans === "string"
      ? { atMs, moment: quorum(spans), lanes: [], notes: [] }
      : { atMs, moment: quorum({}), lanes: [{ id: 1, spans }], notes: [] };

  test("a node's role is unknown between its last response and the first unanswered poll", () => {
    const looks = [
      look(1_000, [span(5, "leader", 1)]),
      look(2_000, "down"),
      look(3_000, "down"),
      look(4_000, [span(3_500, "follower", 2)]),
      look(5_000, [span(3_500, "follower", 2)]),
    ];
    expect(looks.reduce<QuorumView | null>(withLatestView, null)?.lanes[0]?.spans).toEqual([
      span(5, "leader", 1),
      span(1_000, "unknown"),
      span(2_000, "down"),
      span(3_500, "follower", 2),
    ]);
  });

  const lanes: readonly Lane[] = [
    { id: 1, spans: [span(0, "leader", 1), span(5_000, "down")] },
    {
      id: 2,
      spans: [span(0, "follower", 1), span(5_020, "candidate", 2), span(5_024, "leader", 2), span(9_000, "down")],
    },
  ];

  test("an election starts at the change that caused it", () => {
    expect(electionsIn(lanes).slice(1)).toEqual([{ fromMs: 5_000, untilMs: 5_024 }]);
  });

  test("the timeline names the leaders, and marks a candidacy that is too short to see", () => {
    const { svg, says } = timeLine(
      { kind: "raft", lanes, fromMs: 1_000, untilMs: 10_000, zeroMs: 0, violationMs: 9_500 },
      600,
    );
    expect(says).toBe("Roles over 9 s. Leaders: node 1 in term 1; node 2 in term 2, from 5.02 s.");
    expect(withClass(svg, "brief")).toHaveLength(2); // one of the two belongs to the legend
    expect(wordsOf(svg)).toContain("violation");
  });
});
