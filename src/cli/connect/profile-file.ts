/** The format of a profile: a client file with brokers, absolute paths, and optionally a schema registry. */
import { UsageError } from "../../client/cluster/errors.js";
import { PropertiesError } from "../../node/properties.js";
import { decodeText } from "../../platform/base/detect-text-encoding.js";
import { absolutePath, environment } from "../../platform/host/process/args-env-stdio.js";
import { readFileOf } from "../../tools/common/input-file.js";
import { type ClientFile, parseClientFile } from "./client-config.js";
import { readClientProperties } from "./librdkafka-config-translation.js";
import { existingProfilePath, PROFILE_MAX_BYTES } from "./profile-store.js";

export const REGISTRY_URL = "kontiki.registry.url";
export const REGISTRY_CA = "kontiki.registry.ca.location";

export function readSettingsFile(what: string, path: string) {
  try {
    return readClientProperties(decodeText(readFileOf(what, path, PROFILE_MAX_BYTES)).text);
  } catch (error) {
    throw error instanceof PropertiesError ? new UsageError(`${path}: ${error.message}`) : error;
  }
}

export function openProfile(name: string): { readonly bootstrap: string; readonly clientFile: ClientFile } {
  const path = existingProfilePath(name);
  const clientFile = parseClientFile(path, readSettingsFile(`profile ${name}`, path), environment());
  const bootstrap = clientFile.bootstrap("");
  if (bootstrap === "") throw new UsageError(`profile ${name} has no brokers: add bootstrap.servers to ${path}`);
  return { bootstrap, clientFile };
}

/** References to config providers stay unresolved, so that their secrets are not copied. */
export function profileText(values: ReadonlyMap<string, string>): string {
  const lines = [...values].map(
    ([name, value]) => `${escaped(name).replace(/[=: #!]/g, "\\$&")}=${escaped(withAbsolutePaths(name, value))}\n`,
  );
  // This setting, even if empty, makes `readClientProperties` apply Java's escapes to a file with kcat's names.
  const needsMarker = !values.has("config.providers") && lines.some((line) => line.includes("\\"));
  return lines.join("") + (needsMarker ? "config.providers=\n" : "");
}

const escaped = (text: string) => text.replaceAll("\\", "\\\\").replaceAll("\n", "\\n").replaceAll("\r", "\\r");

/** The path in `${provider:path:key}`. */
const PROVIDER_PATH = /(?<=\$\{[^}:$]+:)(?:[a-z]:[/\\])?[^}:]+(?=:[^}]*\})/gi;

function withAbsolutePaths(name: string, value: string): string {
  const resolved = value.replace(PROVIDER_PATH, (path) => absolutePath(path));
  const isPath = name.endsWith(".location") && !/^(probe$|\$\{|$)/.test(value.trim());
  return isPath ? absolutePath(resolved.trim()) : resolved;
}
