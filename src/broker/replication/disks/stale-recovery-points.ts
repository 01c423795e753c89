/**
 * A crash, especially on a full disk, can leave the recovery point of a deleted log in the checkpoint file. If the
 * partition were assigned to this broker again, its new log would count as having lost the records below that offset.
 */
import type { MetadataImage } from "../../../controller/metadata/image-interfaces.js";
import type { NodeId } from "../../../platform/base/branded-id-types.js";
import { parsePartitionDirName } from "../../log/files/file-names.js";
import type { DirectorySlot } from "./directory-slot.js";

/** Assigned partitions keep their recovery points, which reveal a missing directory. */
export function dropStaleRecoveryPoints(slots: readonly DirectorySlot[], image: MetadataImage, self: NodeId): void {
  const isGone = (name: string) => {
    const which = parsePartitionDirName(name);
    return which !== null && image.topic(which.topic)?.partition(which.partition)?.replicas.includes(self) !== true;
  };
  for (const { online } of slots) online?.services.checkpoints.dropRecoveryPoints(isGone);
}
