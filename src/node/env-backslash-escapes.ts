/**
 * Kafka's images write variables to a properties file, where a backslash is an escape. Nodes read variables literally
 * by default, because unescaping them would change the passwords and principal rules of existing deployments.
 */
import { readJaas } from "../protocol/security/jaas.js";
import { unescapeVariable } from "./properties.js";

export const ESCAPES = "kontiki.environment.escapes";

type Environment = Readonly<Record<string, string | undefined>>;

interface Given {
  readonly values: Map<string, string>;
  readonly origins: ReadonlyMap<string, string>;
}

/** The settings that come from a `KAFKA_` variable with a backslash. */
export function withBackslashes({ values, origins }: Given, environment: Environment) {
  return [...values]
    .map(([name, value]) => ({ name, value, variable: origins.get(name) ?? "" }))
    .filter(({ value, variable }) => variable.startsWith("KAFKA_") && environment[variable] === value)
    .filter(({ value }) => value.includes("\\"));
}

/** Changes `given`. @returns the variables whose backslashes stay literal only by default */
export function applyEscapes(given: Given, environment: Environment): readonly string[] {
  const choice = given.values.get(ESCAPES)?.trim().toLowerCase();
  const literal: string[] = [];
  for (const { name, value, variable } of withBackslashes(given, environment)) {
    const isUnambiguous = name.endsWith("sasl.jaas.config") && "wrong" in readJaas(value);
    // The PEM parser handles escaped newlines itself.
    if (choice === "true" || (choice === undefined && isUnambiguous))
      given.values.set(name, unescapeVariable(value, variable));
    else if (choice === undefined && !value.includes("-----BEGIN")) literal.push(variable);
  }
  return literal;
}
