/** Describes the source of a node's settings, as plain data that can be passed to a thread. */
import { imageSource, type StartArguments } from "../../node/container-image/image-settings.js";
import { settingsSource, type SettingsSource } from "../../node/load-settings.js";
import { quoted } from "../../platform/format/shell-quoting.js";
import { exists, isInImage, mountPoints } from "../../platform/host/process/container-file-helpers.js";
import { environment } from "../../platform/host/process/args-env-stdio.js";

/** Either configuration files as for `kontiki node`, or the arguments of the container image's default command. */
export type From = { readonly files: readonly string[] | null } | { readonly image: StartArguments };

/** In the container image, a command without --config uses the same settings as the image's default command. */
export function fromOption(config: readonly string[] | undefined): From {
  return config === undefined && isInImage() ? { image: {} } : { files: config ?? null };
}

export function sourceOf(from: From): SettingsSource {
  if ("files" in from) return settingsSource(from.files, environment());
  return imageSource({ environment: environment(), mounts: mountPoints(), exists }, from.image);
}

/** Formats a command line with the same --config files, such as `kontiki node --config server.properties`. */
export function commandWith(from: From, words: string): string {
  const files = "files" in from ? (from.files ?? []) : [];
  return ["kontiki", words, ...files.map((file) => `--config ${quoted(file)}`)].join(" ");
}
