/** Lets commands in the Helm chart's pods outlast a rotation of the administrator's Secret. */
import type { Address, ClientSecurity, ConnectOptions } from "../../client/cluster/kafka-client.js";
import { UsageError } from "../../client/cluster/errors.js";
import { SettingsError } from "../../node/settings.js";
import { durationText, parseDuration } from "../../platform/format/durations.js";
import { hasReadStream } from "../../platform/host/disk/read-user-file.js";
import { environment } from "../../platform/host/process/args-env-stdio.js";
import { note } from "../output/stderr-messages.js";
import { type ClientFile, readClientConfig } from "./client-config.js";

const VARIABLE = "KONTIKI_ROTATION_WAIT";

/** @throws UsageError, SettingsError */
export function withPasswordRotation(
  file: ClientFile,
  bootstrap: readonly Address[],
): { readonly security: ClientSecurity } & Pick<ConnectOptions, "rotation"> {
  const security = file.security(bootstrap);
  const given = environment()[VARIABLE] ?? "";
  const isRotated = given !== "" && file.values.has("kontiki.admin.password") && !hasReadStream();
  if (!isRotated || security.sasl === null) return { security };
  const waitMs = parseDuration(given);
  if (waitMs === null) throw new UsageError(`${VARIABLE} must be a duration, such as 150s`);
  const sasl = { ...security.sasl };
  let isNoted = false;
  const onRejected = () => {
    if (!isNoted)
      note(
        `the administrator's password was rejected; retrying for ${durationText(waitMs)} in case it is being rotated`,
      );
    isNoted = true;
    try {
      Object.assign(sasl, readClientConfig(security.file, environment(), bootstrap).sasl);
    } catch (error) {
      // The file may be missing or empty for a moment.
      if (!(error instanceof SettingsError || error instanceof UsageError)) throw error;
    }
  };
  return { security: { ...security, sasl }, rotation: { waitMs, onRejected } };
}
