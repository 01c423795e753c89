/** The schema of the quorum or ZooKeeper state captured before and after a failover, for the report's diagrams. */
import { type Check, amount, list, nullable, object, oneOf, signedAmount, text, yesOrNo } from "./json-validators.js";
import { ROLES } from "../../../console/drawings/caption-text.js";
import type { Lane, Moment, RaftMoment, Span, ZooKeeperMoment } from "../../../protocol/reports/quorum-view-types.js";

export interface RecordedFailover {
  readonly before: Moment;
  readonly after: Moment;
  /** Each node's role history, with times relative to the fault. */
  readonly lanes: readonly Lane[];
}

/** Limits lists of nodes, entries or spans, because drawing time is quadratic in the number of nodes. */
const few = <T>(check: Check<T>) => list(check, 100);
const absence = nullable(oneOf("down", "frozen", "silent"));
const broker = <State>(state: Check<State>) =>
  object({ id: amount, absence, isFenced: nullable(yesOrNo), state: nullable(state) });

const RAFT_STATE = object({
  role: oneOf("founding", "follower", "pre-candidate", "candidate", "leader"),
  term: amount,
  votedFor: nullable(amount),
  leader: nullable(amount),
  last: amount,
  terms: few(amount),
  internal: few(amount),
  commit: amount,
  applied: amount,
});

const RAFT: Check<RaftMoment> = object({
  kind: oneOf("raft"),
  nodes: few(object({ id: amount, absence, isVoter: yesOrNo, state: nullable(RAFT_STATE) })),
  brokers: few(broker(object({ position: amount }))),
  cuts: few(few(amount)),
});

const ZOOKEEPER: Check<ZooKeeperMoment> = object({
  kind: oneOf("zookeeper"),
  brokers: few(
    broker(object({ role: oneOf("broker", "loading", "controller"), epoch: amount, server: nullable(amount) })),
  ),
  servers: few(
    object({
      name: text,
      absence,
      mode: nullable(oneOf("leader", "follower", "looking")),
      zxid: nullable(object({ epoch: amount, counter: amount })),
    }),
  ),
  znodes: nullable(object({ controller: nullable(amount), epoch: amount, brokers: few(amount) })),
});

const MOMENT: Check<Moment> = (value, path) =>
  (object({ kind: oneOf("raft") })(value, path) === null ? RAFT : ZOOKEEPER)(value, path);

const SPAN = object({ fromMs: signedAmount, role: oneOf(...(Object.keys(ROLES) as Span["role"][])), term: amount });

export const RECORDED_FAILOVER: Check<RecordedFailover> = object({
  before: MOMENT,
  after: MOMENT,
  lanes: few(object({ id: amount, spans: few(SPAN) })),
});
