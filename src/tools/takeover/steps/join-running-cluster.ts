/**
 * Handles a node that starts its takeover while the cluster is already running Kontiki.
 *
 * - If the node built its directories from the plan that bootstrapped the cluster, its takeover is complete.
 * - An empty node joins, like any new node or replaced disk.
 * - An excluded node joins with empty directories, and Kafka's files are kept.
 * - A node that was taken over and then rolled back is rejected.
 *
 * A plan excludes a broker only if other brokers have all its committed records. Its logs are not migrated later,
 * because Kafka may have run on it since, and divergent records with one of Kontiki's leader epochs would never be
 * truncated.
 */
import type { MetadataImage } from "../../../controller/metadata/image-interfaces.js";
import type { Hello } from "../../../controller/raft/wire.js";
import { stillRunning } from "../detect-running-kafka.js";
import { writeEnds } from "../plan-files.js";
import type { Voter } from "../types.js";
import { directoryIdOf, type Agreement } from "./agreed-plan.js";
import { homeOf, type LocalNode } from "./local-node.js";
import { rejectTakeover, rejectIfAny, rejectOtherCluster } from "./shared-takeover-errors.js";
import { imageOf } from "./running-node-detector.js";

const ASK_MS = 2_000;

/** @param voters without this node. @throws TakeoverRejected */
export async function joinRunning(
  node: LocalNode,
  hello: Hello,
  voters: readonly Voter[],
): Promise<"taken-over" | "joined"> {
  const { world, setup, source, builtBy } = node;
  if (source.clusterId !== null && source.clusterId !== hello.clusterId)
    rejectOtherCluster(source.clusterId, hello.nodeId, hello.clusterId);
  const isItsVoter = builtBy !== null && hello.directoryId === directoryIdOf(builtBy.id, hello.nodeId, "quorum");
  const image = isItsVoter || (builtBy === null && source.kind === "empty") ? null : await awaitImage(node, voters);
  if (isItsVoter || (builtBy !== null && image !== null && isFoundedBy(image, builtBy))) {
    await node.complete();
    return "taken-over";
  }

  if (source.kind === "empty") {
    await node.begin(hello.clusterId, null);
    await node.finish("finished"); // there are no Kafka files to delete
    return "joined";
  }
  if ((image?.broker(setup.nodeId)?.directories.length ?? 0) > 0) {
    const message = `cluster ${hello.clusterId} is running Kontiki, and broker ${setup.nodeId} is registered with different log directories, so Kafka's files on this node are out of date. To roll back to Kafka, stop all nodes and run "kontiki takeover undo" on each. To continue with Kontiki, start this node on an empty volume, and keep the current volume: it has the only copy of any partition without another in-sync replica`;
    rejectTakeover("already-running", message);
  }
  rejectIfAny([...source.rejections, ...(await stillRunning(world, setup)).refusals]);
  await node.begin(hello.clusterId, null);
  await writeEnds(world.disk, homeOf(setup), []);
  await node.finish("done");
  node.notes.push(
    'the cluster was taken over without this node. The node starts empty, and replicates its data from the other nodes; "kontiki takeover finish" deletes Kafka\'s files to free disk space',
  );
  return "joined";
}

function isFoundedBy(image: MetadataImage, agreement: Agreement): boolean {
  return image.brokers().some(({ id, directories }) => directories.includes(directoryIdOf(agreement.id, id, 0)));
}

async function awaitImage(node: LocalNode, voters: readonly Voter[]): Promise<MetadataImage> {
  for (;;) {
    const image = await imageOf(node.world, voters, ASK_MS);
    if (image !== null) return image;
    node.sayWaiting(
      "the cluster is running Kontiki: waiting for its metadata, which requires a majority of the voters to be running",
    );
  }
}
