/**
 * Every controller reports its own role, term, vote and log, so that a broker can describe a quorum that has no leader.
 */
import { callOnce, serveCalls } from "../coordination/calls/single-call.js";
import { REPORT_MS, type ReportScope } from "../coordination/quorum-status-report.js";
import type { ControllerAddress } from "../coordination/broker-controller-messages.js";
import { everyone } from "../raft/membership-codec-and-majority.js";
import type { MemberReport, Quorum } from "../raft/quorum-interfaces.js";
import type { QuorumReport } from "../../protocol/reports/raft-zookeeper-status.js";
import type { Absence } from "../../protocol/reports/quorum-view-types.js";
import type { World } from "../../platform/world/world.js";

const REPORT = "kontiki.controller.v1.Controller/Report";
const CALL = { kind: "report" } as const;
/** The maximum number of controllers queried for one report. */
const ASKED_MAX = 16;

export function serveReports(world: World, quorum: () => Quorum | null): void {
  serveCalls(world, REPORT, () => {
    const report = quorum()?.report();
    return report === undefined ? null : { ...CALL, ...report };
  });
}

/** Concurrently queries the known controllers, and any further members that they list. */
export async function quorumReport(
  world: World,
  known: readonly ControllerAddress[],
  scope: ReportScope,
): Promise<QuorumReport> {
  const untilMs = world.clock.nowMs() + REPORT_MS;
  const responses = new Map<number, MemberReport | Absence>();
  const visit = async (one: ControllerAddress): Promise<void> => {
    if (responses.has(one.id) || responses.size >= ASKED_MAX) return;
    responses.set(one.id, "silent");
    const response = await ask(world, one, untilMs);
    responses.set(one.id, response);
    if (typeof response !== "string") await Promise.all(everyone(response.members).map(visit));
  };
  if (scope === "all") await Promise.all(known.map(visit));
  return joinReports(responses);
}

/**
 * Queries the controllers concurrently for the leader.
 *
 * @param position the caller's metadata position. A leader with a lower commit index has been deposed.
 * @returns the first controller that reports being the leader
 */
export function findLeader(
  world: World,
  among: readonly ControllerAddress[],
  position: bigint,
  withinMs: number,
): Promise<ControllerAddress | null> {
  const untilMs = world.clock.nowMs() + withinMs;
  return new Promise((resolve) => {
    const asking = among.slice(0, ASKED_MAX).map(async (controller) => {
      const response = await ask(world, controller, untilMs);
      if (typeof response !== "string" && response.state.role === "leader" && response.state.commit >= position)
        resolve(controller);
    });
    world.own(
      Promise.all(asking).then(() => resolve(null)),
      "asking controllers who leads",
    );
  });
}

/** Merges the reports, taking the voters from the most up-to-date log. Unreachable non-members are omitted. */
export function joinReports(responses: ReadonlyMap<number, MemberReport | Absence>): QuorumReport {
  const byId = [...responses].sort(([a], [b]) => a - b);
  const reports = byId.flatMap(([id, one]) => (typeof one === "string" ? [] : [{ id, ...one }]));
  const lastTerm = ({ state }: MemberReport) => state.terms.at(-1) ?? state.term;
  const members = reports
    .filter((one) => one.members.voters.length > 0)
    .sort((a, b) => lastTerm(b) - lastTerm(a) || b.state.last - a.state.last)[0]?.members;
  const nodes = byId.flatMap(([id, one]): QuorumReport["nodes"] => {
    const isVoter = members?.voters.some((voter) => voter.id === id) ?? true;
    if (typeof one !== "string") return [{ id, isVoter, absence: null, state: one.state }];
    const isMember = isVoter || members?.learners.some((learner) => learner.id === id) === true;
    return isMember ? [{ id, isVoter, absence: one, state: null }] : [];
  });
  return { kind: "raft", nodes, lanes: reports.map(({ id, roles }) => ({ id, spans: roles })) };
}

async function ask(world: World, to: ControllerAddress, untilMs: number): Promise<MemberReport | Absence> {
  let absence: Absence = "silent";
  const leftMs = Math.max(0, untilMs - world.clock.nowMs());
  const report = await callOnce<MemberReport & typeof CALL>(world, to, REPORT, CALL, leftMs, (end) => {
    if (end === "refused") absence = "down";
  });
  return report ?? absence;
}
