/** Opens the store that a command line names. */
import { directoryOf, isBucketUrl, isDirectoryName } from "../../../platform/host/object-store/location.js";
import { environment } from "../../../platform/host/process/args-env-stdio.js";
import { UsageError } from "../../../client/cluster/errors.js";
import { DirectoryStore } from "./directory-store.js";
import type { StoreOptions } from "../../../platform/host/object-store/s3/options.js";
import type { Store } from "./store.js";

/**
 * Nothing is created and no connection is opened until the store is first used.
 *
 * @param location a directory, or `s3://bucket/prefix`
 * @param note receives messages about retried requests
 * @throws UsageError
 */
export async function openStore(
  location: string,
  options: StoreOptions = {},
  note: (text: string) => void = () => undefined,
): Promise<Store> {
  if (isBucketUrl(location)) {
    const { openBucket } = await import("./s3/bucket-store.js");
    return openBucket(location, options, environment(), { note });
  }
  if (!isDirectoryName(location))
    throw new UsageError(
      "the backup location must be a directory or s3://bucket/prefix; specify the server with --s3-endpoint",
    );
  return new DirectoryStore(directoryOf(location));
}
