/** Names the cause of each difference between Raft and ZooKeeper in a summary. */
import type { MetricId } from "../benchmark-result-types.js";
import type { Summary } from "../summarize-measurements.js";
import type { Row } from "./metric-comparison-row.js";

const PROBE = "with a killed node, Kontiki's port probe spares Raft mode the timeout";
const ZNODES = "ZooKeeper writes znodes for each partition, and Raft one log entry for many partitions";
const HOPS = "with ZooKeeper, a change passes through the controller and the ensemble; with Raft, they are one process";
const ENSEMBLE = "the ZooKeeper servers are three more processes";
const HEARTBEATS = "Raft mode sends more frequent heartbeats, and ZooKeeper mode has more processes";
const SESSIONS = "ZooKeeper must start first, and the old sessions must expire or be replaced";

/** If the noise is unknown, only a difference of this factor is explained. */
const LARGE_RATIO = 1.5;

const CAUSES: { readonly [metric in MetricId]: string } = {
  "controller-failover": `with ZooKeeper, a new controller loads and distributes all metadata; with a frozen node, a new Raft controller waits at least 200 ms for it; ${PROBE}`,
  "leader-failover": `the timeout starts at the last heartbeat, and ZooKeeper rounds it up to its tick; ${PROBE}`,
  "controlled-shutdown": ZNODES,
  "broker-restart":
    "both include starting the process and fetching all metadata; a Raft node also starts its controller, which replays its log, while the ZooKeeper servers keep running",
  propagation: "a Raft node applies each change twice, as controller and as broker",
  "create-topics": ZNODES,
  "isr-changes": ZNODES,
  "isr-change": HOPS,
  fsyncs: "both modes share an fsync among concurrent changes, so this depends on how many wait together",
  "log-entries": ZNODES,
  messages: HOPS,
  bytes: "ZooKeeper replicates each partition's znodes as JSON, and the controller sends the change again to brokers",
  memory: ENSEMBLE,
  "idle-cpu": HEARTBEATS,
  "idle-messages": HEARTBEATS,
  processes: ENSEMBLE,
  threads: ENSEMBLE,
  sockets: "brokers connect to ZooKeeper in addition to the controller",
  "cold-start": SESSIONS,
  "split-brain": "a resumed controller learns of its successor from a peer's term, or from its expired session",
  "stale-commands": "this is a bug: please report it",
  "power-loss": SESSIONS,
  "rolling-restart":
    "Raft hands over the controller role; with ZooKeeper, brokers elect a new one, which loads metadata",
  effort: "the ZooKeeper servers have their own configuration files",
};

/** One entry per cause, with the titles of the metrics that differ because of it. */
export function explainDifferences({ arms, rows }: Summary): readonly { titles: string; cause: string }[] {
  if (arms[0] !== "raft" || arms.length < 2) return [];
  const isLarge = (ratio: number | null) => ratio === null || Math.max(ratio, 1 / ratio) >= LARGE_RATIO;
  const differs = ({ versus }: Row) =>
    versus.some(({ result, ratio }) => (result === "open" ? isLarge(ratio) : result !== "tie"));
  const metrics = [...new Set(rows.filter(differs).map(({ metric }) => metric))];
  return [...new Set(metrics.map(({ id }) => CAUSES[id]))].map((cause) => ({
    titles: metrics.flatMap(({ id, title }) => (CAUSES[id] === cause ? title : [])).join("; "),
    cause,
  }));
}
