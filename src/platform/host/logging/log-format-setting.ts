export type LogFormat = "json" | "text";

/** @param given KONTIKI_LOG_FORMAT. @returns null for an unknown format */
export function logFormat(given: string | undefined, isTerminal: boolean): LogFormat | null {
  if (given === undefined || given === "") return isTerminal ? "text" : "json";
  return given === "json" || given === "text" ? given : null;
}
