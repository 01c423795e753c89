/**
 * Faults of the network: partitions of various shapes, slow and flapping links, late messages, broken and refused
 * connections.
 */
import type { LinkFaults } from "../../sim-host/network-link.js";
import type { FaultPlan } from "../plan/plan-schema.js";
import type { SeededRandom } from "../../sim-host/seeded-random.js";
import type { Sent } from "../../sim-host/socket.js";
import type { Direction } from "./active-faults.js";
import { drawn, type FaultContext, type FaultInjector, logUniform, oneNode, someNodes } from "./fault-context.js";

const STATES = ["black-hole", "black-hole", "stalled"] as const;

const stateOf = (stage: FaultContext): Partial<LinkFaults> => ({
  state: stage.word("state", ["black-hole", "stalled"]),
});

/** Both directions of all links between two groups of machines. */
export function bothWays(some: readonly string[], others: readonly string[]): readonly Direction[] {
  return some.flatMap((a) =>
    others
      .filter((b) => b !== a)
      .flatMap((b): Direction[] => [
        [a, b],
        [b, a],
      ]),
  );
}

const allNodes = ({ cluster }: FaultContext) => cluster.nodes.map((node) => node.machine.name);
const ensembleOf = ({ cluster }: FaultContext) => cluster.ensemble.map((member) => member.machine.name);

/** Machines of clients, if the fault includes them. */
function clientsOf(stage: FaultContext): readonly string[] {
  const servers = [...allNodes(stage), ...ensembleOf(stage)];
  const names = stage.sim.machines.map((machine) => machine.name);
  return stage.flag("clients") ? names.filter((name) => !servers.includes(name)) : [];
}

/** The nodes that the fault does not target. */
const othersOf = (stage: FaultContext) => allNodes(stage).filter((name) => !stage.here.includes(name));

/** Returns the links between the fault's nodes and `others`, in the directions that the `ways` parameter selects. */
function selectedWays(stage: FaultContext, others: readonly string[]): readonly Direction[] {
  const ways = stage.word("ways", ["both", "out", "in"]);
  return bothWays(stage.here, others).filter(
    ([from]) => ways === "both" || stage.here.includes(from) === (ways === "out"),
  );
}

/** @param ways the directions to cut */
function partition(
  drawNodes: (seeded: SeededRandom, ids: readonly number[]) => readonly number[],
  drawWith: (seeded: SeededRandom) => FaultPlan["with"],
  ways: (stage: FaultContext) => readonly Direction[],
): FaultInjector {
  return {
    effects: ["bytes-held", "dial-unanswered"],
    draw: drawn(200, 20_000, drawNodes, (seeded) => ({ state: seeded.pick(STATES), ...drawWith(seeded) })),
    inject: (stage) => stage.onEnd(stage.activeFaults.links(ways(stage), stateOf(stage))),
  };
}

const shuffled = (seeded: SeededRandom, ids: readonly number[]) => seeded.shuffled(ids);
const nothing = () => ({});

/** Isolates one node from all other nodes and ZooKeeper, and sometimes from clients. */
export const isolate = partition(
  oneNode,
  (seeded) => ({ clients: seeded.chance(0.5) }),
  (stage) => bothWays(stage.here, [...allNodes(stage), ...ensembleOf(stage), ...clientsOf(stage)]),
);

/** Isolates nodes from ZooKeeper only, in one or both directions. */
export const ensembleCut = partition(
  someNodes,
  (seeded) => ({ ways: seeded.pick(["both", "out", "in"]) }),
  (stage) => selectedWays(stage, ensembleOf(stage)),
);

/** Separates the fault's nodes from the others. */
export const halves = partition(
  (seeded, ids) => seeded.shuffled(ids).slice(0, Math.max(1, Math.floor(ids.length / 2))),
  nothing,
  (stage) => bothWays(stage.here, othersOf(stage)),
);

/** Two halves that are connected only through the fault's first node. */
export const bridge = partition(shuffled, nothing, ({ here }) => {
  const half = Math.ceil((here.length - 1) / 2);
  return bothWays(here.slice(1, 1 + half), here.slice(1 + half));
});

/**
 * Each node reaches its two neighbours only: with five, every node reaches a majority, each a different one. With
 * three, the first two are separated from their successors.
 */
export const ring = partition(shuffled, nothing, ({ here }) => {
  const size = here.length;
  return here.flatMap((a, i) =>
    here.flatMap((b, j) =>
      i !== j && (size === 3 ? i + 1 === j : (i - j + size) % size !== 1 && (j - i + size) % size !== 1)
        ? bothWays([a], [b])
        : [],
    ),
  );
});

/** Cuts one direction only: from the fault's nodes to the others, or the reverse. */
export const oneWay = partition(
  oneNode,
  (seeded) => ({ way: seeded.pick(["out", "in"]), to: seeded.pick(["all", "one"]) }),
  (stage) => {
    const there = othersOf(stage).slice(0, stage.word("to", ["all", "one"]) === "one" ? 1 : undefined);
    const isOut = stage.word("way", ["out", "in"]) === "out";
    return stage.here.flatMap((a) => there.map((b): Direction => (isOut ? [a, b] : [b, a])));
  },
);

/** A node's links go down and up repeatedly. */
export const flapping: FaultInjector = {
  effects: ["bytes-held", "dial-unanswered"],
  draw: drawn(2_000, 20_000, oneNode, (seeded) => ({
    state: seeded.pick(STATES),
    downMs: logUniform(seeded, 20, 3_000),
    upMs: logUniform(seeded, 20, 3_000),
  })),
  inject: (stage) => {
    const { sim, later, onEnd } = stage;
    const down = () => {
      const up = stage.activeFaults.links(bothWays(stage.here, allNodes(stage)), stateOf(stage));
      onEnd(up);
      sim.at(sim.nowMs + stage.number("downMs", 100), () => {
        up();
        later(stage.number("upMs", 100), down);
      });
    };
    down();
  },
};

export const linkSlow: FaultInjector = {
  effects: ["bytes-slow"],
  draw: drawn(1_000, 20_000, oneNode, (seeded) => ({
    slowness: logUniform(seeded, 5, 2_000),
    ways: seeded.pick(["both", "out"]),
    clients: seeded.chance(0.3),
  })),
  inject: (stage) => {
    const ways = selectedWays(stage, [...allNodes(stage), ...clientsOf(stage)]);
    stage.onEnd(stage.activeFaults.links(ways, { slowness: stage.number("slowness", 10) }));
  },
};

/** Breaks connections of a node repeatedly: both sides see a reset, or only one does. */
function ending(how: "reset" | "half-open"): FaultInjector {
  return {
    effects: [`connection-${how}`],
    draw: drawn(500, 15_000, oneNode, (seeded) => ({
      everyMs: logUniform(seeded, 200, 5_000),
      clients: seeded.chance(0.5),
    })),
    inject: (stage) => {
      const { sim, seeded } = stage;
      const strike = () => {
        const others = [...allNodes(stage), ...clientsOf(stage)];
        for (const here of stage.here) {
          const there = seeded.pick(others);
          sim.network.breakConnections(seeded.chance(0.5) ? [here, there] : [there, here], how);
        }
        stage.later(stage.number("everyMs", 1_000), strike);
      };
      strike();
    },
  };
}

export const resets = ending("reset");
export const halfOpen = ending("half-open");

/**
 * DNS lookups on these nodes hang. Running nodes must not depend on DNS, and starting nodes must find their peers
 * afterwards. In plans with this fault, the healthy nodes also lose DNS in the second phase (run-plan.ts).
 */
export const namesSilent: FaultInjector = {
  effects: ["name-unanswered"],
  draw: drawn(1_000, 30_000, (seeded, ids) => (seeded.chance(0.5) ? ids : someNodes(seeded, ids))),
  inject: (stage) => stage.onEnd(stage.activeFaults.silentNames(stage.here)),
};

/** Connection attempts to a running node are refused, from one or all others. */
export const refusedConnections: FaultInjector = {
  effects: ["dial-refused"],
  draw: drawn(300, 6_000, oneNode, (seeded) => ({
    from: seeded.pick(["all", "one"]),
    clients: seeded.chance(0.3),
    reset: seeded.chance(0.7),
  })),
  inject: (stage) => {
    const others = othersOf(stage);
    const from = [
      ...(stage.word("from", ["all", "one"]) === "one" ? [stage.seeded.pick(others)] : others),
      ...clientsOf(stage),
    ];
    const ways = from.flatMap((a) => stage.here.map((b): Direction => [a, b]));
    stage.onEnd(stage.activeFaults.links(ways, { refuses: true }));
    // The reset forces the peers to reconnect.
    if (stage.flag("reset")) for (const way of ways) stage.sim.network.breakConnections(way, "reset");
  },
};

/** The API keys of transactional requests. Partition leaders also send AddPartitionsToTxn to coordinators. */
const TRANSACTIONS: ReadonlySet<number> = new Set([22, 24, 25, 26, 27, 28]);
const API_KEY_AT = 4; // the API key follows the frame's size field

/**
 * Delays individual messages by seconds, along with all later messages on the same connection, as repeated packet loss
 * does. If a client times out and retries on another connection, the broker receives the retry before the original
 * request.
 */
export const lateMessages: FaultInjector = {
  effects: ["bytes-held"],
  draw: drawn(2_000, 20_000, someNodes, (seeded) => ({
    share: seeded.pick([0.02, 0.1, 0.4]),
    lateMs: logUniform(seeded, 500, 8_000),
    transactions: seeded.chance(0.5),
    answers: seeded.chance(0.5),
    clients: seeded.chance(0.7),
  })),
  inject: (stage) => {
    const { sim, seeded, fault } = stage;
    const here = new Set(stage.here);
    const [share, lateMs] = [stage.number("share", 0.1), stage.number("lateMs", 1_000)];
    const delaysResponses = stage.flag("answers");
    const api = stage.number("api", -1);
    const isMeant = (key: number) => (api < 0 ? !stage.flag("transactions") || TRANSACTIONS.has(key) : key === api);
    const nodes = new Set(stage.cluster.nodes.map(({ machine }) => machine.name));
    const isSpared = (dialler: string) => fault.with["clients"] === false && !nodes.has(dialler);
    const endMs = sim.nowMs + fault.forMs;
    /** Streams whose next response may be delayed. */
    const asked = new Set<number>();
    const late = ({ kind, stream, from, to, dialler, bytes }: Sent) => {
      if (kind !== "bytes" || bytes === null || !(here.has(from) || here.has(to)) || isSpared(dialler)) return 0;
      const isRequest = from === dialler;
      if (isRequest) {
        if (bytes.length < API_KEY_AT + 2 || !isMeant(((bytes[API_KEY_AT] ?? 0) << 8) | (bytes[API_KEY_AT + 1] ?? 0)))
          return 0;
        if (delaysResponses) asked.add(stream);
      } else if (!asked.delete(stream)) return 0;
      if (isRequest === delaysResponses || !seeded.chance(share)) return 0;
      return Math.max(0, Math.min(lateMs, endMs - sim.nowMs)); // the delay ends with the fault
    };
    stage.onEnd(stage.activeFaults.messages(late));
  },
};
