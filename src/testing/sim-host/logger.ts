/** The simulated logger. It writes lines to the trace if text output is enabled. */
import { isError } from "../../platform/base/cross-realm-type-checks.js";
import type { LogFields, Logger } from "../../platform/world/logger.js";
import type { SimLifetime } from "./sim-lifetime.js";

export type LogLevel = "debug" | "info" | "warn" | "error";

/** Null if logging is disabled. */
export type LogSink = ((level: LogLevel, fields: LogFields, message: string) => void) | null;

export function simLogger(life: SimLifetime, sink: LogSink, own: LogFields): Logger {
  const at = (level: LogLevel) => (fields: LogFields, message: string) => {
    life.alive();
    sink?.(level, { ...own, ...fields }, message);
  };
  return {
    debug: at("debug"),
    info: at("info"),
    warn: at("warn"),
    error: at("error"),
    with(fields) {
      life.alive();
      return simLogger(life, sink, { ...own, ...fields });
    },
  };
}

/** Formats log fields as JSON. Errors are expanded to their fields and causes, and bigints become strings. */
export function fieldsText(fields: LogFields): string {
  const given = Object.entries(fields).filter(([, value]) => value !== undefined);
  return `{${given.map(([name, value]) => `${JSON.stringify(name)}:${valueText(value)}`).join(",")}}`;
}

function valueText(given: unknown): string {
  try {
    return JSON.stringify(given, (_, value: unknown) => {
      if (typeof value === "bigint") return value.toString();
      if (!isError(value)) return value;
      return { ...value, name: value.name, message: value.message, cause: value.cause };
    });
  } catch (error) {
    return JSON.stringify(String(error)); // a circular value must not throw, because logging must not change the run
  }
}
