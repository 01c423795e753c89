/** Resolves compatibility levels and modes: the subject's setting, then the global setting, then the default. */
import { LEVELS, type Level } from "../../../protocol/schemas/compatibility-levels.js";
import {
  GLOBAL_CONTEXT,
  isOff,
  UNSUPPORTED_SETTINGS,
} from "../../../protocol/schemas/unsupported-confluent-features.js";
import { rejectCall } from "../errors.js";
import type { JsonObject } from "./schema-content-and-hash.js";
import type { RegistryState } from "./registry-state.js";

export const MODES = ["READWRITE", "READONLY", "READONLY_OVERRIDE", "IMPORT"] as const;

export interface Config {
  readonly compatibilityLevel: Level;
  readonly normalize: boolean | undefined;
  readonly validateNewSchemas: boolean | undefined;
}

export function configInForce(state: RegistryState, subject: string | null): Config {
  const level = valueInForce(state, subject, "compatibilityLevel");
  const flag = (name: string) => {
    const value = valueInForce(state, subject, name);
    return typeof value === "boolean" ? value : undefined;
  };
  return {
    compatibilityLevel: LEVELS.find((known) => known === level) ?? "BACKWARD",
    normalize: flag("normalize"),
    validateNewSchemas: flag("validateNewSchemas"),
  };
}

/** The settings that another registry stored and that this one does not implement. */
export function unsupportedInForce(state: RegistryState, subject: string | null): JsonObject {
  const all = Object.keys(UNSUPPORTED_SETTINGS).map((name) => [name, valueInForce(state, subject, name)] as const);
  return Object.fromEntries(all.filter(([, value]) => !isOff(value)));
}

function valueInForce(state: RegistryState, subject: string | null, name: string): unknown {
  const at = (scope: string | null) => state.setting("CONFIG", scope)?.[name];
  return at(subject) ?? at(null) ?? at(GLOBAL_CONTEXT);
}

/** The effective mode, which may be one that only another registry supports. */
export function modeInForce(state: RegistryState, subject: string | null): string {
  const shared = state.setting("MODE", null)?.["mode"];
  const mode = shared === "READONLY_OVERRIDE" ? shared : (state.setting("MODE", subject)?.["mode"] ?? shared);
  return typeof mode === "string" ? mode : "READWRITE";
}

export function checkWritable(state: RegistryState, subject: string | null): void {
  const mode = modeInForce(state, subject);
  if (mode === "READWRITE" || mode === "IMPORT") return;
  rejectCall(
    "notPermitted",
    `${subject === null ? "The registry" : `Subject ${subject}`} is in read-only mode (${mode})`,
  );
}
