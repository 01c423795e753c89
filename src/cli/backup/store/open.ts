/** Opens the store that a command line names. */
import { absolutePath, homePath } from "../../../host/process.js";
import { UsageError } from "../../errors.js";
import { FolderStore } from "./folder.js";
import type { StoreOptions } from "./options.js";
import type { Store } from "./store.js";

/**
 * Creates nothing, and connects to nothing: the first call does.
 *
 * @param location a folder, or `s3://bucket/prefix`
 * @throws UsageError
 */
export async function openStore(location: string, _options: StoreOptions = {}): Promise<Store> {
  if (location.trim() === "" || /^[a-z][a-z\d+.-]+:\//i.test(location))
    throw new UsageError("the place of a backup must be a folder");
  return new FolderStore(absolutePath(homePath(location)));
}
