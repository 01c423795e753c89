/** Rejects Kafka's default for `log.dir`, which is in a directory that the operating system empties. */
import { META_PROPERTIES } from "../broker/log/directory/meta-properties.js";
import { listDirectory } from "../platform/host/disk/temporary-directories.js";
import { Settings, SettingsError } from "./settings.js";

/** @param given the node's settings as they are written, before a takeover redirects them @throws SettingsError */
export function requireLogDirectory(given: ReadonlyMap<string, string>, list = listDirectory): void {
  if (given.has("log.dirs") || given.has("log.dir")) return;
  const hasOnlyMetadata = given.get("process.roles")?.trim() === "controller";
  if (hasOnlyMetadata && (given.get("metadata.log.dir")?.trim() ?? "") !== "") return;
  const temporary = new Settings(new Map()).text("log.dir") ?? "";
  const hasData = (list(temporary) ?? []).some((name) => name === META_PROPERTIES || name === "quorum");
  throw new SettingsError(
    hasData
      ? `log.dirs is required. Kafka's default, ${temporary}, contains data, which the operating system may delete. Stop the node that uses it, move that directory to a persistent disk, and set log.dirs to its new path. To leave the data there, set log.dirs=${temporary}`
      : "log.dirs is required: a directory on a persistent disk for this node's data, for example /var/lib/kontiki",
  );
}
