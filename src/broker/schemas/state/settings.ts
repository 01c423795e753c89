/** Levels of compatibility and modes: a subject's own, else the registry's, else the default. */
import { LEVELS, type Level } from "../../../protocol/schemas/levels.js";
import { refuse } from "../refusal.js";
import type { RegistryState } from "./state.js";

export const MODES = ["READWRITE", "READONLY", "READONLY_OVERRIDE", "IMPORT"] as const;

export interface Config {
  readonly compatibilityLevel: Level;
  readonly normalize: boolean | undefined;
}

export function configInForce(state: RegistryState, subject: string | null): Config {
  const [own, shared] = [state.setting("CONFIG", subject), state.setting("CONFIG", null)];
  const level = own?.["compatibilityLevel"] ?? shared?.["compatibilityLevel"];
  const normalize = own?.["normalize"] ?? shared?.["normalize"];
  return {
    compatibilityLevel: LEVELS.find((known) => known === level) ?? "BACKWARD",
    normalize: typeof normalize === "boolean" ? normalize : undefined,
  };
}

/** It may be a mode that only another registry knows. */
export function modeInForce(state: RegistryState, subject: string | null): string {
  const shared = state.setting("MODE", null)?.["mode"];
  const mode = shared === "READONLY_OVERRIDE" ? shared : (state.setting("MODE", subject)?.["mode"] ?? shared);
  return typeof mode === "string" ? mode : "READWRITE";
}

export function checkWritable(state: RegistryState, subject: string | null): void {
  const mode = modeInForce(state, subject);
  if (mode === "READWRITE" || mode === "IMPORT") return;
  refuse("notPermitted", `${subject === null ? "The registry" : `Subject ${subject}`} is in read-only mode (${mode})`);
}
