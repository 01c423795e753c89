/** `kontiki voters list`: voters and learners, the state of each, and what to do about it. */
import { table } from "../../platform/base/terminal-table.js";
import { UserError } from "../../client/cluster/errors.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { type CommandResult, UNHEALTHY } from "../common/command-result.js";
import { waitForElection } from "./await-quorum-leader.js";
import { activityText, describeMembers, summarize, tolerableFailures } from "./voter-and-learner-status.js";

/** As for `kontiki status`, the exit code is 2 if the quorum has no leader or a voter is not in sync. */
export async function listVoters(client: KafkaClient, note: (text: string) => void): Promise<CommandResult> {
  const response = await waitForElection(client, note);
  if (response.kind === "undescribed") throw new UserError(response.why);
  if (response.kind === "leaderless") {
    const last =
      'if a majority of the voters is permanently lost, see "kontiki quorum recover --help" as a last resort';
    const data = { leader: null, members: [], goingOn: [response.why] };
    return { text: `${response.why}\n${last}`, data, exitCode: UNHEALTHY };
  }
  const { members, ...quorum } = describeMembers(response.quorum);
  const summary = summarize(members);
  const rows = members.map((one) => {
    return [one.id, one.role, one.state === "gone" ? "-" : one.lag, activityText(one)];
  });
  const text = [
    `quorum: leader ${quorum.leader}, term ${quorum.term}, committed ${quorum.committed}`,
    table(["NODE", "ROLE", "LAG", "DOES"], rows),
    "",
    ...summary,
  ].join("\n");
  const isHealthy = members.every((one) => one.role === "learner" || one.state === "in-step");
  const data = { ...quorum, spare: tolerableFailures(members), members, goingOn: summary };
  return { text, data, exitCode: isHealthy ? 0 : UNHEALTHY };
}
