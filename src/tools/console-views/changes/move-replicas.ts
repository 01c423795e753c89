/** Moves the replicas of a topic, or of one partition, as `kontiki topics move --no-wait` does. */
import { counted } from "../../../platform/base/plurals.js";
import { sizeText } from "../../../platform/format/sizes.js";
import type { Applied, MoveReplicas, MoveTarget, Preview } from "../../../protocol/reports/console-change-forms.js";
import { type ClusterClient, withClusterClient } from "../../../client/cluster/cluster-client.js";
import { UsageError } from "../../../client/cluster/errors.js";
import type { KafkaClient } from "../../../client/cluster/kafka-client.js";
import { permissionOn } from "../../../client/cluster/error-responses.js";
import { accepted } from "../../cluster/topics.js";
import { byteCount, INT16_MAX, INT32_MAX, nodeIds, wholeNumber } from "../../common/parse-option-values.js";
import { minIsrWarning, plannedMoves } from "../../reassign/move-topic.js";
import { moveWarnings } from "../../reassign/move-warnings.js";
import { reassign, toMove } from "../../reassign/reassign.js";
import { denial, typed } from "../form-parsing-helpers.js";
import { checkPreviewed, commandText, digestOf, firstRows } from "./preview.js";

export async function moveTargets(client: KafkaClient): Promise<readonly MoveTarget[]> {
  const { brokers } = await client.metadata([]);
  return brokers.map(({ nodeId: id, rack }) => ({ id, rack })).sort((a, b) => a.id - b.id);
}

export function previewMove(client: KafkaClient, form: MoveReplicas): Promise<Preview> {
  return withClusterClient(client, async (cluster) => {
    const { topic } = form;
    const { moves, changed, plan, given } = await planOf(cluster, form);
    const { throttle } = given;
    const bytes = changed.reduce((sum, one) => sum + toMove(one), 0);
    const count = moves[0]?.replicas.length ?? 0;
    const notes = [
      changed.some((one) => one.replicas.length < one.before.length) &&
        `This lowers the replication factor to ${counted(count, "replica")} per partition.`,
      moves.some((one) => one.adding.length + one.removing.length > 0) && "This replaces a move that is in progress.",
      changed.some((one) => one.leader < 0) && "A partition without a leader moves only after a leader is elected.",
      throttle !== null && "The throttle stays set on the brokers until the next move.",
      await minIsrWarning(cluster, topic, count),
      ...(await moveWarnings(cluster, changed)),
    ];
    const pace = throttle === null ? "without a throttle" : `at ${sizeText(throttle)}/s per broker`;
    const copies = bytes === 0 ? "" : ` ${sizeText(bytes)} will be copied, ${pace}.`;
    return {
      summary:
        changed.length === 0
          ? "The replicas are already on these brokers."
          : `${counted(changed.length, "partition")} of ${topic} will move.${copies} A replica is removed only after the new replicas are in sync.`,
      columns: ["Partition", "Replicas now", "Afterwards", "To copy"],
      ...firstRows(
        changed.map((one) => [one.partition, one.before.join(", "), one.replicas.join(", "), sizeText(toMove(one))]),
      ),
      notes: notes.filter((one) => typeof one === "string"),
      command: commandText("topics move", topic, [
        ["--partition", given.partition],
        ["--to", given.to.join(",")],
        ["--replicas", given.replicas],
        ["--throttle", throttle === null ? null : form.throttle.trim()],
        ["--no-wait", true],
      ]),
      plan: changed.length === 0 ? null : digestOf(plan),
    };
  });
}

export function applyMove(client: KafkaClient, form: MoveReplicas, previewed: string): Promise<Applied> {
  return withClusterClient(client, async (cluster) => {
    const { changed, plan, given } = await planOf(cluster, form);
    checkPreviewed(plan, previewed, `the replicas of ${form.topic} have`);
    await reassign(cluster, changed, { throttle: given.throttle, wait: false });
    const cancel = commandText("topics move", form.topic, [["--cancel", true]]);
    return {
      summary: `The move of ${counted(changed.length, "partition")} has begun. "${cancel}" cancels the remaining moves.`,
    };
  });
}

async function planOf(cluster: ClusterClient, form: MoveReplicas) {
  const [client, { topic }] = [cluster.first, form];
  const to = typed("brokers", form.to, nodeIds);
  if (to === null) throw new UsageError("choose the brokers that will hold the replicas");
  const partition = typed("partition", form.partition, (text) => wholeNumber(text, [0, INT32_MAX]));
  const replicas = typed("replicas", form.replicas, (text) => wholeNumber(text, [1, INT16_MAX]));
  const throttle = typed("throttle", form.throttle, byteCount);
  await accepted(client, topic, `cannot move topic ${topic}`, (await client.metadata([topic])).topics[0], "Metadata");
  if (!(await client.may("alter")))
    throw denial("you are not authorized to move replicas", permissionOn(client, "cluster", "alter"));
  const moves = await plannedMoves(cluster, topic, {
    to,
    replicas,
    partitions: partition === null ? null : [partition],
  });
  const changed = moves.filter(
    (one) => one.adding.length + one.removing.length > 0 || one.before.join() !== one.replicas.join(),
  );
  const plan = { topic, throttle, moves: changed.map((one) => [one.partition, one.before, one.replicas]) };
  return { moves, changed, plan, given: { to, partition, replicas, throttle } };
}
