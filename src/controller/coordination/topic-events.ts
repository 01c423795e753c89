/** Logs topics that were created and deleted. */
import type { ClusterImage } from "../metadata/cluster-image.js";
import type { ImageChanges } from "../metadata/image.js";
import type { Logger } from "../../platform/world/logger.js";

export function logTopics(logger: Logger, image: ClusterImage, changes: ImageChanges): void {
  for (const id of changes.topicsCreated) {
    const topic = image.topicById(id);
    logger.info({ event: "topic-created", topic: topic?.name, partitions: topic?.partitionCount }, "topic created");
  }
  for (const [, name] of changes.topicsDeleted) logger.info({ event: "topic-deleted", topic: name }, "topic deleted");
}
