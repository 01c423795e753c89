/**
 * Requires a clean shutdown before taking over a directory that Kontiki wrote. After a crash, the journal holds
 * acknowledged records that reach the segments only at the next startup.
 */
import { CLEAN_SHUTDOWN, JOURNAL_HALVES, SYNC_FAILED, UNSYNCED } from "../../../broker/log/files/file-names.js";
import { listPartitionDirectories } from "../../../broker/log/directory/unrecovered-logs.js";
import type { World } from "../../../platform/world/world.js";
import type { Rejection } from "../types.js";

/** Files that indicate pending recovery. Startup deletes each once the segments are complete. */
const UNSETTLED: readonly string[] = [...JOURNAL_HALVES, SYNC_FAILED, UNSYNCED];

export async function kontikiDirectoryRejections({ disk }: Pick<World, "disk">, path: string): Promise<Rejection[]> {
  const has = async (directory: string, names: readonly string[]) =>
    (await disk.list(directory, (name) => names.includes(name))).length > 0;
  let isSettled = (await has(path, [CLEAN_SHUTDOWN])) && !(await has(path, UNSETTLED));
  for (const name of await listPartitionDirectories(disk, path))
    isSettled &&= !(await has(`${path}/${name}`, UNSETTLED));
  if (isSettled) return [];
  const message = `Kontiki was not shut down cleanly in ${path}, so the segments there may lack acknowledged records: start the cluster in ZooKeeper mode if it is not running, and stop each broker with SIGTERM`;
  return [{ code: "unclean-stop", message }];
}
