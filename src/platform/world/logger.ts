/** Structured log lines. Programs look for `event`; the text is for people. Fields never hold a secret. */
import type { EventName } from "./log-event-names.js";

/** A logger with this `log` field writes its info lines at every log level except "silent". */
export const AUDIT_LOG = "audit";

export interface Logger {
  debug(fields: LogFields, message: string): void;
  info(fields: LogFields, message: string): void;
  warn(fields: LogFields, message: string): void;
  error(fields: LogFields, message: string): void;
  /** True if debug lines are written, so that expensive fields are made only then. */
  readonly logsDebug?: boolean;
  /** A logger that adds these fields to each line. */
  with(fields: LogFields): Logger;
}

export type LogFields = { readonly event?: EventName; readonly [name: string]: unknown };
