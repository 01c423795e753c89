/** The options of commands that use a schema registry. */
import { type Command, Option } from "../command.js";

export interface RegistryOptions {
  readonly registry?: string;
  readonly registryCa?: string;
}

/** --registry has no argument parser, because a parse error would print the URL including its password. */
export function registryOptions(command: Command): Command {
  const about =
    "Schema registry URL (default: the cluster's registry). Put credentials in the URL, in KONTIKI_REGISTRY_LOGIN as USER:PASSWORD, or in KONTIKI_REGISTRY_TOKEN";
  return command
    .addOption(new Option("--registry <url>", about).env("KONTIKI_REGISTRY"))
    .option("--registry-ca <file>", "PEM file with CA certificates to trust for --registry");
}
