/** Where a node's settings come from, as plain data that a thread can be given. */
import { imageSource, type StartArguments } from "../../node/image/image-settings.js";
import { settingsSource, type SettingsSource } from "../../node/load-settings.js";
import { quoted } from "../../platform/format/shell.js";
import { exists, isInImage, mountPoints } from "../../platform/host/process/container.js";
import { environment } from "../../platform/host/process/process.js";

/** As `kontiki node` reads them, or as the image's default command does. */
export type From = { readonly files: readonly string[] | null } | { readonly image: StartArguments };

/** In the image a command without --config has the settings that its default command would have. */
export function fromOption(config: readonly string[] | undefined): From {
  return config === undefined && isInImage() ? { image: {} } : { files: config ?? null };
}

export function sourceOf(from: From): SettingsSource {
  if ("files" in from) return settingsSource(from.files, environment());
  return imageSource({ environment: environment(), mounts: mountPoints(), exists }, from.image);
}

/** A command with the same settings, such as `kontiki node --config server.properties`. */
export function commandWith(from: From, words: string): string {
  const files = "files" in from ? (from.files ?? []) : [];
  return ["kontiki", words, ...files.map((file) => `--config ${quoted(file)}`)].join(" ");
}
