/**
 * Each node's side of a takeover, including the coordinator's own node: it follows the coordinator. See
 * takeover-connection.ts.
 */
import type { NodeId } from "../../../platform/base/branded-id-types.js";
import { missingNodesText } from "../../../platform/world/unreachable-nodes-message.js";
import { within } from "../../../platform/world/promise-timeout.js";
import { lostStarts } from "../finish-or-undo/restore-log-start-offsets.js";
import { readEnds } from "../plan-files.js";
import { TakeoverRejected, type NodeInventory, type Rejection, type Voter } from "../types.js";
import { TakeoverConnection, METHOD, TELL_MS, type Greeting, type Message } from "./takeover-connection.js";
import { homeOf, type LocalNode } from "./local-node.js";
import { rejectionsOf, rejectTakeover, rejectIfAny, rejectOtherCluster } from "./shared-takeover-errors.js";
import type { RunningNodeDetector } from "./running-node-detector.js";

const RETRY_MS = 200;
const GREETING_MAX_MS = 10_000;

/** The result of a connection: the node is done, must wait for the cluster to start, or must reconnect. */
type Ending = "founded" | "late" | "broken";

/** Reconnects until the takeover is complete, or the cluster is found to be running. @throws TakeoverRejected */
export async function followFounder(node: LocalNode, founder: Voter, lookout: RunningNodeDetector): Promise<void> {
  const { clock, rpc } = node.world;
  const rejections = node.builtBy === null ? await rejectionsOf(node.scan()) : [];
  const tellUntilMs = clock.nowMs() + TELL_MS;
  while (lookout.found === null) {
    if (clock.nowMs() > tellUntilMs) rejectIfAny(rejections);
    const line = TakeoverConnection.over(rpc.open(founder, METHOD));
    const ending = await takePart(node, line, founder.id, () => node.complete());
    if (ending === "founded") return;
    node.world.own(lookout.check(), "looking for a running cluster");
    const absent = missingNodesText([{ id: founder.id, address: founder, end: line.end }]);
    const hint = lookout.occupiedText([founder.id]);
    if (ending === "late")
      node.sayWaiting(
        'the cluster was bootstrapped without this node: waiting for its voters to be started with "kontiki node"',
      );
    else if (node.builtBy !== null)
      node.sayWaiting(`waiting for ${absent}: run the takeover there, or start that node if its takeover is complete`);
    else if (rejections.length === 0) node.sayWaiting(`waiting for the takeover on ${absent}${hint}`);
    await clock.sleep(RETRY_MS);
  }
}

/**
 * Runs one session with the coordinator, and then closes the connection.
 * @param onFounded runs before this node reports completion to the coordinator
 * @throws TakeoverRejected
 */
export async function takePart(
  node: LocalNode,
  line: TakeoverConnection,
  founder: NodeId,
  onFounded: () => Promise<void>,
): Promise<Ending> {
  const { clock } = node.world;
  const { nodeId } = node.setup;
  const sayLast = async (message: Message) => {
    line.send(message);
    await within(clock, TELL_MS, line.ended(), null); // otherwise the process might exit before the message is sent
  };
  try {
    const greeting = await within(clock, GREETING_MAX_MS, line.next(), null);
    if (greeting?.kind !== "greeting") return "broken";
    const ending = await converse(node, line, greeting, founder).catch(async (error: unknown) => {
      if (error instanceof TakeoverRejected) await sayLast({ kind: "refused", nodeId, refusals: error.refusals });
      throw error;
    });
    if (ending === "late" || ending === "broken") return ending;
    if (ending === "founded") await onFounded();
    await sayLast({ kind: "done", nodeId });
    if (ending === "founded") return ending;
    throw new TakeoverRejected(ending);
  } finally {
    line.close();
  }
}

/** @returns the coordinator's rejections, if any @throws TakeoverRejected with this node's own rejections */
async function converse(
  node: LocalNode,
  line: TakeoverConnection,
  greeting: Greeting,
  founder: NodeId,
): Promise<Ending | readonly Rejection[]> {
  checkFounder(node, greeting, founder);
  if (greeting.founded !== null) return greeting.founded === node.builtBy?.id ? "founded" : "late";
  if (greeting.without.includes(node.setup.nodeId)) return "late";
  const { inventory, digest } = await node.scan();
  await checkLogStarts(node, inventory);
  const { acceptLoss = [] } = node.options;
  line.send({ kind: "survey", survey: inventory, digest, acceptLoss, attempt: node.stored?.agreement.attempt ?? 0 });

  for (let message = await line.next(); message !== null; message = await line.next()) {
    switch (message.kind) {
      case "waiting":
        node.sayWaiting(message.text);
        break;
      case "plan":
        await node.store(message.agreement);
        line.send({ kind: "stored", agreementId: message.agreement.id });
        line.send({ kind: "built", agreementId: message.agreement.id, built: await node.build() });
        break;
      case "confirm":
        await node.confirm();
        line.send({ kind: "confirmed", round: message.round });
        break;
      case "founded":
        return message.agreementId === node.builtBy?.id ? "founded" : "late";
      case "replaced":
        return rejectTakeover(
          "duplicate-node",
          `another node with the id ${node.setup.nodeId} has connected from ${message.by}: run one takeover for each node, with the settings that Kafka used on that node`,
        );
      case "refused":
        return message.refusals;
      default:
        return "broken";
    }
  }
  return "broken";
}

/** Kafka may have been restarted while the takeover was interrupted. */
async function checkLogStarts({ world, setup }: LocalNode, { folders: directories }: NodeInventory): Promise<void> {
  const ends = (await readEnds(world.disk, homeOf(setup))) ?? [];
  if (directories.every((directory) => lostStarts(directory, ends).size === 0)) return;
  const message =
    'a failed start of Kafka has erased its log start offsets, so deleted records would reappear: run "kontiki takeover undo" on every node to restore the offsets, and repeat the takeover';
  rejectTakeover("log-starts-lost", message);
}

function checkFounder({ setup, options, source }: LocalNode, greeting: Greeting, founder: NodeId): void {
  if (greeting.nodeId !== founder) {
    const message = `node ${greeting.nodeId} responds at the address of node ${founder}: configure the same voters on all nodes`;
    rejectTakeover("other-founder", message);
  }
  if (greeting.build !== options.build) {
    const message = `node ${founder} runs Kontiki ${greeting.build}, but node ${setup.nodeId} runs ${options.build}: use the same version on all nodes for the takeover`;
    rejectTakeover("other-version", message);
  }
  if (greeting.clusterId !== null && source.clusterId !== null && greeting.clusterId !== source.clusterId)
    rejectOtherCluster(source.clusterId, founder, greeting.clusterId);
}
