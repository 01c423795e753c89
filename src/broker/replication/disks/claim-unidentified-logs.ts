/**
 * Decides whether logs in directories without a cluster id belong to the cluster that the broker has reached. Their
 * topic ids are random, so one match proves it. Any other cluster would hide all of them as stray logs.
 */
import type { Uuid } from "../../../platform/base/branded-id-types.js";
import type { MetadataImage } from "../../../controller/metadata/image-interfaces.js";
import type { World } from "../../../platform/world/world.js";
import { UnusableLogDirectory } from "../../log/directory/directory-owner.js";
import type { LogDirectories } from "../log-directories.js";

/**
 * Writes the cluster id to the directories, or halts the broker.
 * @param image must include this broker's registration, because an earlier image may lack topics
 */
export function claimUnidentifiedLogs(
  world: World,
  directories: LogDirectories,
  image: MetadataImage,
  hasLog: (topicId: Uuid, partition: number) => boolean,
): void {
  for (const topic of image.topics())
    for (let partition = 0; partition < topic.partitionCount; partition++)
      if (hasLog(topic.id, partition)) return directories.adoptCluster(image.clusterId);
  world.halt(
    "the log directories belong to another cluster",
    new UnusableLogDirectory(
      `the logs in ${directories.options.paths.join(", ")} have lost their meta.properties, and cluster ${image.clusterId} has none of their topics: correct controller.quorum.voters or zookeeper.connect, or restore the metadata of their cluster. To discard these logs and join this cluster, empty the log directories`,
    ),
  );
}
