/**
 * Keeps a single node from bootstrapping a new cluster in an empty directory where it once had data, as after a failed
 * mount. Kafka detects this because its storage must be formatted, and a node of a larger cluster learns it from its
 * peers. A single node needs a record outside its data directories.
 */
import { UnusableLogDirectory } from "../broker/log/directory/directory-owner.js";
import { errorMessage } from "../platform/base/cross-realm-type-checks.js";
import { recordOf, writeRecord } from "../platform/host/disk/used-directory-records.js";
import { isVisible } from "../platform/host/disk/user-config-directory.js";
import type { Logger } from "../platform/world/logger.js";
import type { NodeConfig } from "./config.js";
import { dataDirectoriesOf, hasMetadata, isAlone } from "./find-earlier-data.js";
import type { ProcessConfig } from "./process-config.js";

/** An explicit `kontiki.quorum.found=true` asks for a new cluster whenever the directories are empty. */
function isGuarded(config: ProcessConfig): config is NodeConfig {
  return (
    config.coordinator === "raft" &&
    config.roles.broker &&
    isAlone(config) &&
    !config.settings.has("kontiki.quorum.found")
  );
}

/** @throws UnusableLogDirectory */
export function checkNotEmptied(config: ProcessConfig): void {
  if (!isGuarded(config) || hasMetadata(dataDirectoriesOf(config))) return;
  const record = recordOf(config.metadataDirectory);
  if (record !== null && isVisible(record))
    throw new UnusableLogDirectory(
      `${config.metadataDirectory} has no data, but a node has stored a cluster there before: check that its disk is mounted. A new cluster would reuse the offsets of the missing records. To start one anyway, set kontiki.quorum.found=true (KONTIKI_QUORUM_FOUND=true), or delete ${record}`,
    );
}

/** Call this once the cluster exists, so that a failed first start can be repeated. */
export function recordDirectory(config: ProcessConfig, logger: Logger): void {
  if (!isGuarded(config)) return;
  const problem = writeRecordOf(config);
  if (problem !== null)
    logger.info(
      { detail: problem },
      "cannot record this node's directory, so a missing mount would start a new cluster: set kontiki.quorum.found=false, or set XDG_STATE_HOME to a writable directory on another disk",
    );
}

function writeRecordOf({ metadataDirectory, dataDirectories }: NodeConfig): string | null {
  const record = recordOf(metadataDirectory);
  if (record === null) return "this user has no home directory";
  const outer = [metadataDirectory, ...dataDirectories].find((path) => record.startsWith(`${path}/`));
  if (outer !== undefined) return `${record} is inside ${outer}`;
  try {
    writeRecord(record, metadataDirectory);
    return null;
  } catch (error) {
    return errorMessage(error);
  }
}
