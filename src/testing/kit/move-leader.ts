/** Moves partition leadership as an operator would, by reassignment and a preferred leader election. */
import { nodeId } from "../../platform/base/branded-id-types.js";
import { type PartitionImage, replicationFactor } from "../../controller/metadata/image-interfaces.js";
import { leaderOf } from "./read-partitions.js";
import { settle } from "./wait-until-stable.js";
import type { TestNode } from "./node.js";
import type { SimulatedNodes } from "./simulated-nodes.js";

/** If the target broker has no replica, it replaces the last broker in the replica list. */
export async function moveLeader(
  nodes: SimulatedNodes,
  what: string,
  { topic, partition: before }: { readonly topic: string; readonly partition: PartitionImage },
  to: TestNode,
): Promise<void> {
  if (to.state !== "running") throw new Error(`${what}: broker ${to.id} is ${to.state}`);
  const id = nodeId(to.id);
  const partition = { topic, partition: before.index };
  const now = () => nodes.image.topicById(before.topicId)?.partition(before.index) ?? before;
  if (before.replicas[0] !== id || before.adding.length > 0) {
    // Replicas that are still being added may be left over from a failed move.
    const others = before.replicas.filter((one) => one !== id && !before.adding.includes(one));
    const replicas = [id, ...others].slice(0, replicationFactor(before));
    await nodes.admin(what, {
      kind: "reassign-partitions",
      partitions: [{ ...partition, replicas }],
      factorMayChange: true, // otherwise the controller rejects a cordoned target
    });
  }
  await nodes.expect(what, () => now().replicas[0] === id && now().isr.includes(id) && now().adding.length === 0);
  await nodes.admin(what, { kind: "elect-leaders", type: "preferred", partitions: [partition] }, "ELECTION_NOT_NEEDED");
  await nodes.expect(what, () => now().leader === id && leaderOf(nodes, before) !== null);
  await settle(nodes);
}
