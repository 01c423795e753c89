/**
 * `kontiki voters set`: makes exactly the given nodes the voters, one change at a time, so that the quorum stays
 * healthy. It first adds missing voters as they start and catch up. It then removes the others, ending with the leader
 * after a leadership transfer. Each run starts from the quorum's current state, so it can be repeated at any point.
 */
import { counted } from "../../platform/base/plurals.js";
import { named } from "../../platform/format/lists.js";
import { uuid } from "../../platform/base/branded-id-types.js";
import type { ErrorName } from "../../protocol/wire/errors.js";
import { addRaftVoter, removeRaftVoter } from "../../client/admin/quorum.js";
import { hasFailed, type Result } from "../../client/admin/results.js";
import { type ClusterClient, withClusterClient } from "../../client/cluster/cluster-client.js";
import { UserError } from "../../client/cluster/errors.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { rejectionOf } from "../../client/cluster/error-responses.js";
import type { CommandResult } from "../common/command-result.js";
import { askQuorum, type QuorumStatus } from "./await-quorum-leader.js";
import { describeMembers, entries, type QuorumMember, summarize } from "./voter-and-learner-status.js";

interface SetVotersOptions {
  /** How long to wait for nodes to start, and for voters to catch up before others are removed. */
  readonly waitMs: number;
  /** Called when the next step changes. */
  readonly note: (text: string) => void;
}

type VoterStep =
  | { readonly do: "add" | "remove" | "forget"; readonly member: QuorumMember }
  /** `why` describes the awaited node and its state. */
  | { readonly do: "wait"; readonly why: string }
  | { readonly do: "done" };

/** The controller removes a learner only after this long without contact. */
const GONE_MS = 10_000;
/** A learner without contact for this long is assumed to have been stopped. */
const LEAVING_MS = 1_500;
const POLL_MS = 500;
const ADD_MS = 10_000;

/** @param forgotten the directory ids of learners that this command has removed; any that reappears is running */
export function nextVoterStep(
  members: readonly QuorumMember[],
  wanted: readonly number[],
  forgotten: ReadonlySet<string> = new Set(),
): VoterStep {
  const voters = members.filter((one) => one.role !== "learner");
  const learners = members.filter((one) => one.role === "learner");
  const missing = wanted.filter((id) => !voters.some((one) => one.id === id));
  const ready = learners.find((one) => missing.includes(one.id) && one.state === "in-step");
  if (ready !== undefined) return { do: "add", member: ready };
  if (missing.length > 0) {
    const whys = missing.map((id) => {
      const learner = learners.find((one) => one.id === id && one.state !== "gone");
      return learner === undefined
        ? `node ${id}, which is not replicating the metadata log yet`
        : `node ${id}, which is ${entries(learner.lag)} behind`;
    });
    return { do: "wait", why: whys.join(", and ") };
  }
  const others = voters.filter((one) => !wanted.includes(one.id));
  const late = voters.filter((one) => wanted.includes(one.id) && one.state !== "in-step");
  if (others.length > 0 && late.length > 0) {
    const whys = late.map(({ id, state }) => {
      return `voter ${id}, which is ${state === "gone" ? "unreachable" : "behind"}: no voter is removed until this voter has caught up`;
    });
    return { do: "wait", why: whys.join(", and ") };
  }
  const last = [...others].sort((a, b) => Number(a.role === "leader") - Number(b.role === "leader") || b.id - a.id)[0];
  if (last !== undefined) return { do: "remove", member: last };
  const leaving = learners.filter(
    (one) => !wanted.includes(one.id) && (one.silentMs ?? Infinity) > LEAVING_MS && !forgotten.has(one.directory),
  );
  const gone = leaving.find((one) => (one.silentMs ?? Infinity) > GONE_MS + POLL_MS);
  if (gone !== undefined) return { do: "forget", member: gone };
  return leaving.length > 0
    ? { do: "wait", why: "recently stopped nodes to time out, so that they can be removed" }
    : { do: "done" };
}

/** The voters in one term. */
interface VoterSet {
  readonly term: number;
  readonly ids: readonly number[];
}

/**
 * The nodes that had the wanted role and have lost it, which only another command can have caused. A new term is no
 * evidence, because an election can roll back a change that was not committed.
 */
export function revertedNodes(before: VoterSet | null, now: VoterSet, wanted: readonly number[]): readonly number[] {
  if (before?.term !== now.term) return [];
  const isAsWanted = ({ ids }: VoterSet, id: number) => ids.includes(id) === wanted.includes(id);
  return [...new Set([...before.ids, ...now.ids])].filter((id) => isAsWanted(before, id) && !isAsWanted(now, id));
}

/** What an administrator can do about nodes that are missing. */
export function adviceFor(members: readonly QuorumMember[], wanted: readonly number[]): string {
  const gone = wanted.filter((id) => members.some((one) => one.id === id && one.state === "gone"));
  const unknown = wanted.filter((id) => !members.some((one) => one.id === id));
  return [
    gone.length === 0 ? "" : `. Start node ${gone.join(" and ")} again, or omit it from the list`,
    unknown.length === 0
      ? ""
      : `. Start node ${unknown.join(" and ")} with all nodes in controller.quorum.voters. If that setting omits it on the other nodes, run "kontiki voters add ${unknown[0]} --at host:port --directory ID" with its controller listener and the directory.id in its quorum/meta.properties`,
  ].join("");
}

/** Results after which the command describes the quorum again and continues. */
const PASSING: ReadonlySet<ErrorName> = new Set<ErrorName>([
  "NONE",
  "REQUEST_TIMED_OUT",
  "DUPLICATE_VOTER",
  "VOTER_NOT_FOUND",
  "NOT_CONTROLLER",
]);

/** @throws UserError on timeout; completed changes are kept, and the next run continues from there */
export async function setVoters(
  client: KafkaClient,
  ids: readonly number[],
  options: SetVotersOptions,
): Promise<CommandResult> {
  const { brokers } = await client.metadata([]); // the bootstrap broker may be about to stop
  return withClusterClient(client, (cluster) => changeVoters(cluster, ids, options), { known: brokers });
}

async function changeVoters(
  cluster: ClusterClient,
  ids: readonly number[],
  { waitMs, note }: SetVotersOptions,
): Promise<CommandResult> {
  const { clock } = cluster;
  const begunMs = clock.nowMs();
  const untilMs = begunMs + waitMs;
  const wanted = [...new Set(ids)].sort((a, b) => a - b);
  if (wanted.length === 0) throw new UserError("a quorum requires at least one voter");
  const forgotten = new Set<string>();
  let seen: VoterSet | null = null;
  let shownStep = "";
  const show = (text: string) => {
    if (text !== shownStep) note(text);
    shownStep = text;
  };
  for (;;) {
    const response = await cluster.anyBroker(askQuorum, untilMs - clock.nowMs());
    if (response.kind === "undescribed") throw new UserError(response.why);
    if (response.kind === "led") {
      const now = { term: response.quorum.term, ids: response.quorum.voters.map(({ id }) => id) };
      const reverted = revertedNodes(seen, now, wanted);
      if (reverted.length > 0)
        throw new UserError(
          `another command has added or removed ${named("voter", reverted)}. The voters are now ${now.ids.join(", ")}. Run the same command again to override that`,
        );
      seen = now;
    }
    const members = response.kind === "led" ? describeMembers(response.quorum).members : [];
    const step: VoterStep =
      response.kind === "led" ? nextVoterStep(members, wanted, forgotten) : { do: "wait", why: response.why };
    if (step.do === "done") {
      const others = members.some(
        ({ id, role, state }) => role === "learner" && !wanted.includes(id) && state !== "gone",
      );
      if (!others || clock.nowMs() - begunMs > 2 * LEAVING_MS) return resultOf(members, wanted);
      await clock.sleep(POLL_MS); // a node that was just stopped still appears to be running
      continue;
    }
    if (clock.nowMs() >= untilMs) {
      const votes = members.filter((one) => one.role !== "learner").map((one) => one.id);
      throw new UserError(
        `${step.do === "wait" ? `still waiting for ${step.why}${adviceFor(members, wanted)}` : "the command timed out"}. ${votes.length > 0 ? `The voters are now ${votes.join(", ")}. ` : ""}Run the same command again to continue`,
      );
    }
    if (step.do === "wait") {
      show(response.kind === "led" ? `waiting for ${step.why}${adviceFor(members, wanted)}` : step.why);
      await clock.sleep(POLL_MS);
      continue;
    }
    show(
      step.do === "add"
        ? `adding voter ${step.member.id}`
        : step.do === "forget"
          ? `removing node ${step.member.id}, which has stopped`
          : `removing voter ${step.member.id}${step.member.role === "leader" ? ", which hands over leadership first" : ""}`,
    );
    if (step.do === "forget") forgotten.add(step.member.directory);
    const changed = await cluster.anyBroker(
      (at) => change(at, step.do, step.member, response),
      untilMs - clock.nowMs(),
    );
    if (!PASSING.has(changed.error)) throw rejectionOf(`node ${step.member.id}`, changed);
    if (hasFailed(changed)) {
      if (changed.message !== null) show(changed.message);
      await clock.sleep(POLL_MS);
    }
  }
}

function change(
  client: KafkaClient,
  what: "add" | "remove" | "forget",
  { id, directory }: QuorumMember,
  response: QuorumStatus,
): Promise<Result> {
  const voter = { id, directory: uuid(directory) };
  if (what !== "add") return removeRaftVoter(client, voter);
  const listeners = response.kind === "led" ? response.quorum.listeners.get(id) : undefined;
  return addRaftVoter(client, { ...voter, listeners: listeners ?? [] }, ADD_MS);
}

function resultOf(members: readonly QuorumMember[], wanted: readonly number[]): CommandResult {
  const even =
    wanted.length % 2 === 0
      ? `; they tolerate no more failures than ${counted(wanted.length - 1, "voter")}: an odd number is better`
      : "";
  const away = summarize(members).slice(1);
  return {
    text: [
      `${wanted.length === 1 ? `node ${wanted[0]} votes` : `nodes ${wanted.join(", ")} vote`}${even}`,
      ...away.map((text) => `note: ${text}`),
    ].join("\n"),
    data: { voters: wanted, members },
  };
}
