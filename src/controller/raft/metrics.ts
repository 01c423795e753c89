/**
 * Quorum metrics, under both Kontiki's and Kafka's names. Rates and averages are based on the last minute's scrapes.
 */
import { RateSamples } from "../../platform/base/rate-samples.js";
import type { World } from "../../platform/world/world.js";
import type { RaftState } from "./core/raft-state.js";
import type { LogMetrics, LogTotals } from "./log-metrics.js";
import { idOf } from "./describe-quorum-status.js";
import { isVoter } from "./membership-codec-and-majority.js";
import type { Index } from "./types.js";

export interface Observed {
  readonly raft: () => RaftState | null;
  readonly applied: () => Index;
  readonly counters: LogMetrics;
  readonly traffic: {
    readonly bytesIn: number;
    readonly bytesOut: number;
    readonly asked: number;
    readonly responses: number;
  };
}

export function observeQuorum(
  { meter, clock }: Pick<World, "meter" | "clock">,
  { raft, applied, counters, traffic }: Observed,
): void {
  const gauge = (name: string, help: string, read: (raft: RaftState) => number, none = 0) =>
    meter.observe(name, help, () => {
      const open = raft();
      return open === null ? none : read(open);
    });
  gauge("kontiki_raft_term", "Term of the metadata quorum.", (open) => open.term);
  gauge("kontiki_raft_leader", "1 while this node leads the metadata quorum.", (open) =>
    open.role.name === "leader" ? 1 : 0,
  );
  gauge("kontiki_raft_commit_index", "Index of the last committed metadata log entry.", (open) => open.commit);
  gauge("kontiki_raft_applied_index", "Index of the last metadata log entry applied on this node.", applied);
  gauge(
    "kontiki_raft_last_index",
    "Index of the last entry in this node's metadata log.",
    (open) => open.log.last.index,
  );
  gauge(
    "kontiki_raft_durable_index",
    "Index of the last metadata log entry flushed to this node's disk.",
    (open) => open.writing.durable,
  );
  gauge(
    "kontiki_raft_voters",
    "Number of voters in this node's view of the metadata quorum.",
    (open) => open.log.members.voters.length,
  );

  gauge(
    "kafka_server_raftmetrics_current_leader",
    "Id of the quorum's leader; -1 while none is known.",
    (open) => idOf(open.leader) ?? -1,
    -1,
  );
  gauge(
    "kafka_server_raftmetrics_current_vote",
    "Id of the candidate that this node voted for in the current term; -1 if it has not voted.",
    (open) => idOf(open.votedFor) ?? -1,
    -1,
  );
  gauge("kafka_server_raftmetrics_current_epoch", "Term of the metadata quorum.", (open) => open.term);
  gauge(
    "kafka_server_raftmetrics_high_watermark",
    "High watermark of the metadata log; -1 if unknown.",
    (open) => open.commit + 1,
    -1,
  );
  gauge(
    "kafka_server_raftmetrics_log_end_offset",
    "End offset of this node's metadata log.",
    (open) => open.log.last.index + 1,
  );
  for (const state of ["leader", "follower", "candidate", "observer"] as const) {
    meter.observe(
      "kafka_server_raftmetrics_current_state",
      "This node's role in the metadata quorum: the series for the current state has the value 1.",
      () => (stateOf(raft()) === state ? 1 : 0),
      { current_state: state },
    );
  }

  const recent = new RateSamples<LogTotals>(clock.nowMs(), counters.totals());
  const lately = (read: (now: LogTotals, before: LogTotals, seconds: number) => number) => () => {
    const nowMs = clock.nowMs();
    const before = recent.before(nowMs, () => counters.totals());
    return read(counters.totals(), before.totals, Math.max(1, nowMs - before.atMs) / 1000);
  };
  meter.observe(
    "kafka_server_raftmetrics_append_records_rate",
    "Entries per second that this node appended as leader.",
    lately((now, before, seconds) => (now.appended - before.appended) / seconds),
  );
  meter.observe(
    "kafka_server_raftmetrics_fetch_records_rate",
    "Entries per second that this node fetched from the leader.",
    lately((now, before, seconds) => (now.fetched - before.fetched) / seconds),
  );
  meter.observe(
    "kafka_server_raftmetrics_commit_latency_avg",
    "Milliseconds from an append by this node as leader to its commit.",
    lately((now, before) => (now.commitMs - before.commitMs) / Math.max(1, now.commits - before.commits)),
  );

  meter.observe(
    "kafka_server_raftchannelmetrics_incoming_byte_total",
    "Bytes received from other members of the quorum.",
    () => traffic.bytesIn,
  );
  meter.observe(
    "kafka_server_raftchannelmetrics_outgoing_byte_total",
    "Bytes sent to other members of the quorum.",
    () => traffic.bytesOut,
  );
  meter.observe(
    "kafka_server_raftchannelmetrics_request_total",
    "Requests sent to other members of the quorum.",
    () => traffic.asked,
  );
  meter.observe(
    "kafka_server_raftchannelmetrics_response_total",
    "Responses from other members of the quorum.",
    () => traffic.responses,
  );
}

function stateOf(raft: RaftState | null): "leader" | "follower" | "candidate" | "observer" {
  if (raft === null || !isVoter(raft.log.members, raft.key)) return "observer";
  if (raft.role.name === "leader" || raft.role.name === "follower") return raft.role.name;
  return "candidate";
}
