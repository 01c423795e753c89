/**
 * Detects options passed to `npm start` without a preceding `--`. npm consumes such options, forwards at most their
 * values, and records their names in the environment.
 */
import type { Option } from "../command.js";

/**
 * @param words arguments that npm passed on without their options
 * @returns the intended command line, as far as it is known; null if npm took no option
 */
export function intendedCommand(
  options: readonly Option[],
  words: readonly string[],
  environment: { readonly [name: string]: string | undefined },
): string | null {
  if (environment["npm_lifecycle_event"] !== "start") return null;
  const taken = options.flatMap((option) => {
    const value = environment[`npm_config_${option.name().replaceAll("-", "_")}`];
    return value === undefined || value === "" ? [] : [{ option, value }];
  });
  if (taken.length === 0) return null;
  const separate = taken.filter(({ option, value }) => option.required && value === "true");
  const named = taken.map((one) => {
    const { option, value } = one;
    if (!option.required) return `--${option.name()}`;
    if (value !== "true") return `--${option.name()} ${value}`;
    const [only] = separate.length === 1 && words.length === 1 ? words : []; // the order of several values is lost
    return `--${option.name()} ${only ?? "..."}`;
  });
  return `npm start -- ${named.join(" ")}`;
}

/** Returns the command that runs this program in another terminal, where `npm start` and npx do not add it to PATH. */
export function typedProgram(environment: { readonly [name: string]: string | undefined }): string {
  const event = environment["npm_lifecycle_event"];
  if (event === undefined) return "kontiki";
  return environment["npm_package_name"] === "kontiki" && event !== "npx" ? "node dist/main.js" : "npx kontiki";
}
