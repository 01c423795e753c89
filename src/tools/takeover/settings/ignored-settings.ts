/** Kafka ignores unknown names, whereas a node rejects those that look misspelled. A takeover keeps ignoring them. */
import { isProviderSetting } from "../../../node/config-providers.js";
import { isSettingName, nearestSetting } from "../../../node/settings.js";
import type { Given } from "./resolve-data-directories.js";

/** Confluent's start script leaves these in the file that it generates. */
const OF_START_SCRIPTS = /^ssl\.(key|keystore|truststore)\.(filename|credentials)$/;
/** A typo still stops the takeover if it is in a Kontiki-specific setting or an access control setting. */
const NEVER_IGNORED = /^(kontiki|authorizer)\.|^ssl\.client\.auth$|\.expected\./;

/** @returns a note for each name to remove */
export function ignoredSettings(given: Given): ReadonlyMap<string, string> {
  const notes = new Map<string, string>();
  for (const name of given.keys()) {
    if (isSettingName(name) || isProviderSetting(name)) continue;
    const near = nearestSetting(name);
    if (near === null ? OF_START_SCRIPTS.test(name) : !NEVER_IGNORED.test(near))
      notes.set(
        name,
        `${name} is not a setting, and is ignored as in Kafka${near === null ? "" : `; did you mean ${near}?`}`,
      );
  }
  return notes;
}
