/** Formats sections of the `kontiki status` output. */
import { counted } from "../../platform/base/plurals.js";
import { groupBy } from "../../platform/base/group-by.js";
import { table } from "../../platform/base/terminal-table.js";
import type { ReportedState } from "../../client/cluster/kafka-client.js";
import type { Adviser } from "../common/suggested-commands.js";
import type { QuorumInfo } from "../voters/voter-and-learner-status.js";
import { type BrokerInfo, moveCommand, remainingReplicas, type Topics } from "./brokers.js";

/**
 * Returns the active controller in ZooKeeper mode: the id that most Kontiki brokers report, or for other brokers the id
 * from Metadata. Negative if unknown.
 */
export function activeController(controllerId: number, states: ReadonlyMap<number, ReportedState>): number {
  const votes = [...groupBy(states.values(), (one) => one.controllerId)].sort(([, a], [, b]) => b.length - a.length);
  const [[known] = [controllerId]] = votes;
  return known;
}

export function controllerText(controllerId: number, states: ReadonlyMap<number, ReportedState>): readonly string[] {
  const known = activeController(controllerId, states);
  if (known >= 0) return [`controller: broker ${known}`, ""];
  return states.size === 0 ? [] : ["controller: unknown", ""];
}

export function quorumText(quorum: QuorumInfo | null): readonly string[] {
  if (quorum === null) return ["quorum: no leader is known", ""];
  const rows = quorum.members.map((one) => [
    one.id,
    one.role,
    ...(one.caughtUpMsAgo === null && one.role !== "leader" ? ["-", "-"] : [one.end, one.lag]),
    one.role === "leader"
      ? "-"
      : one.caughtUpMsAgo === null
        ? "not since the election"
        : `${(one.caughtUpMsAgo / 1000).toFixed(1)} s ago`,
  ]);
  return [
    `quorum: leader ${quorum.leader}, term ${quorum.term}, committed ${quorum.committed}`,
    table(["NODE", "ROLE", "END", "LAG", "CAUGHT UP"], rows),
    "",
  ];
}

/**
 * Returns advice for brokers that are down, unresponsive or unregistered.
 * @param revive the command that restarts them, if `kontiki dev` runs the cluster
 */
export function missingBrokerNotes(
  brokers: readonly BrokerInfo[],
  topics: Topics,
  quorum: QuorumInfo | null,
  revive: string | null,
  { offer, lastResort }: Adviser,
): readonly string[] {
  const up = brokers.filter((one) => one.state === "up").map((one) => one.id);
  return brokers.flatMap(({ id, state, address }) => {
    const unregister = lastResort(`kontiki brokers unregister ${id}`);
    if (state === "not answering")
      return [
        `${offer("kontiki check")} shows whether broker ${id} has stopped, or clients get a wrong address for it (${address})`,
      ];
    if (state === "down" && revive !== null)
      return [`${offer(revive)} restarts broker ${id} now; if its process is hung, kill the process first`];
    if (state === "down")
      return [
        `start broker ${id} again, or resume it if it is frozen. If it is running, its log shows why it cannot join the cluster, such as an invalid certificate or a missing setting. Start it with an empty disk only if its disk is lost: this loses records that no other broker has. To remove the broker permanently, run ${unregister}`,
      ];
    if (state !== "unregistered") return [];
    const [first, ...more] = remainingReplicas(topics, id);
    if (first === undefined) return [];
    const who = more.length === 0 ? `${first.topic} still has` : `${counted(more.length + 1, "topic")} still have`;
    const others = more.length === 0 ? "" : `, and so on (${unregister} lists them)`;
    const votes = quorum?.members.some((one) => one.id === id && one.role === "voter")
      ? `; ${offer(`kontiki voters remove ${id}`)} removes it from the voters`
      : "";
    return [
      `broker ${id} was unregistered, and ${who} replicas on it: ${offer(moveCommand(first, up))}${others}${votes}`,
    ];
  });
}
