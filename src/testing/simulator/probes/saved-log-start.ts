/** Reads the log start offset that recovery would find after a power loss. */
import { decodeCheckpoint, LOG_STARTS } from "../../../broker/log/directory/checkpoint-file.js";
import { START_MARKER } from "../../../broker/log/files/file-names.js";
import type { MachineDisk } from "../../sim-host/machine-disk.js";
import { numbered } from "./segment-directory.js";

/** The log start offset in the durable checkpoint file. */
export function checkpointedStart({ tree }: MachineDisk, directory: string): number {
  const slash = directory.lastIndexOf("/");
  const root = tree.find(directory.slice(0, slash));
  const file = root?.kind === "directory" ? root.durable.get(LOG_STARTS) : undefined;
  return file?.kind !== "file" ? 0 : (decodeCheckpoint(file.peekDurable())?.get(directory.slice(slash + 1)) ?? 0);
}

/** The offset of the durable start marker, which replaces the checkpoint on a full disk. */
export function markedStart({ tree }: MachineDisk, directory: string): number {
  const found = tree.find(directory);
  return found?.kind === "directory" ? (numbered(found.durable, `.${START_MARKER}`).at(-1)?.number ?? 0) : 0;
}
