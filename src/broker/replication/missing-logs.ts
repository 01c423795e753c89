/** Finds replicas of this broker whose logs are not on its disk: the folder is missing, or its topic id cannot be read. */
import type { NodeId, Uuid } from "../../platform/base/ids.js";
import type { MetadataImage } from "../../controller/metadata/image.js";

/** Only those in the ISR or the ELR: they could be elected, and would lead with an empty log. Others fetch everything first, as for a topic that was created while this broker was down. `has` is asked for each replica. */
export function missingLogs(
  image: MetadataImage,
  id: NodeId,
  has: (topicId: Uuid, partition: number) => boolean,
): readonly { readonly topicId: Uuid; readonly partition: number }[] {
  const missing: { readonly topicId: Uuid; readonly partition: number }[] = [];
  for (const topic of image.topics()) {
    for (let i = 0; i < topic.partitionCount; i++) {
      const p = topic.partition(i);
      if (p?.replicas.includes(id) === true && !has(topic.id, i) && (p.isr.includes(id) || p.elr.includes(id)))
        missing.push({ topicId: topic.id, partition: i });
    }
  }
  return missing;
}
