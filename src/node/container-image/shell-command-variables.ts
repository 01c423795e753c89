/** The variables that wurstmeister's image runs as shell commands. */
import type { ShellOutput } from "../../platform/host/process/run-shell-command.js";
import { SettingsError } from "../settings.js";
import type { Environment } from "./defaults.js";

/** Runs only the commands whose result is used. @throws SettingsError */
export function withCommandResults(environment: Environment, run: (command: string) => ShellOutput): Environment {
  const result = { ...environment };
  const apply = (variable: string, target: string | null) => {
    const command = environment[variable];
    if (!command) return;
    const placeholder = `_{${variable}}`;
    if (target !== null) result[target] ||= placeholder;
    const users = Object.keys(result).filter(
      (name) => name.startsWith("KAFKA_") && result[name]?.includes(placeholder),
    );
    if (users.length === 0) return;
    const output = run(command);
    if (typeof output !== "string" || !/^\S+$/.test(output.trim()))
      throw new SettingsError(
        `${variable} failed (${typeof output === "string" ? "it must print one word" : output.wrong}): correct it, or remove it and put its result into ${users.join(", ")}`,
      );
    for (const name of users) result[name] = result[name]?.split(placeholder).join(output.trim());
  };
  apply("HOSTNAME_COMMAND", environment["KAFKA_LISTENERS"] ? null : "KAFKA_ADVERTISED_HOST_NAME");
  apply("PORT_COMMAND", null);
  apply("BROKER_ID_COMMAND", "KAFKA_BROKER_ID");
  apply("RACK_COMMAND", "KAFKA_BROKER_RACK");
  return result;
}
