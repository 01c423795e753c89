/**
 * Logging with pino: one JSON object per line, or short text on a terminal. Lines are written in the background and
 * flushed when the process exits.
 */
import { isatty } from "node:tty";
import type pino from "pino";
import { isError } from "../../base/cross-realm-type-checks.js";
import { AUDIT_LOG, type LogFields, type Logger } from "../../world/logger.js";
import type { HostLifetime } from "../process/host-lifetime.js";
import { logFormat } from "./log-format-setting.js";
import { LogPipe } from "./log-pipe.js";
import { NodeLogSummarizer } from "../process/node-log-summarizer.js";
import { setTimeout } from "../real-timers.js";

export type LogLevel = "debug" | "info" | "warn" | "error" | "silent";

/** Events shown for a standalone node. `kontiki dev` prints its own lines instead. */
const OF_ONE_NODE = {
  "node-ready": "ready",
  "node-stopping": "stopping",
  audit: "audit",
  "audit-suppressed": "audit suppressed",
} as const;

/** Returns a writer that converts JSON log lines to text. */
export function humanReadable(print: (text: string) => void): (line: string) => void {
  const events = new NodeLogSummarizer(print, (ms, then) => void setTimeout(then, ms).unref(), OF_ONE_NODE);
  return (line) => events.line(Number(/"node":(\d+)/.exec(line)?.[1] ?? 0), line.trimEnd());
}

/** The log of the process, from which the loggers of its Worlds are made. */
export interface LogSink {
  logger(fields: LogFields, life: HostLifetime | null): Logger;
  /** Writes what is still queued. */
  flush(): void;
}

/** @param options.descriptor 1 is standard output; `write` receives the lines instead (tests, in-process clusters) */
export function openLog(options: {
  readonly level: LogLevel;
  readonly descriptor?: number;
  readonly write?: (line: string) => void;
}): LogSink {
  if (options.level === "silent") return { logger: (_fields, life) => silentLogger(life), flush: () => undefined };
  const { write } = options;
  const descriptor = options.descriptor ?? 1;
  const pipe = write === undefined ? new LogPipe(descriptor) : null;
  const isText = pipe !== null && logFormat(process.env["KONTIKI_LOG_FORMAT"], isatty(descriptor)) === "text";
  const output = isText
    ? humanReadable((text) => pipe.write(text))
    : (line: string) => (pipe === null ? write?.(line) : pipe.write(line));
  const makeRoot = require("pino") as typeof pino; // not loaded for a silent log
  const root = makeRoot(
    {
      level: options.level,
      base: null,
      timestamp: makeRoot.stdTimeFunctions.isoTime,
      formatters: { level: (label) => ({ level: label }), log: plainFields },
    },
    { write: output },
  );
  return {
    logger: (fields, life) => loggerOf(root.child(fields), life),
    flush: () => pipe?.flush(),
  };
}

function silentLogger(life: HostLifetime | null): Logger {
  const check = () => life?.check();
  const logger: Logger = {
    debug: check,
    info: check,
    warn: check,
    error: check,
    logsDebug: false,
    with: () => (check(), logger),
  };
  return logger;
}

function loggerOf(inner: pino.Logger, life: HostLifetime | null): Logger {
  const at = (level: Exclude<LogLevel, "silent">) => (fields: LogFields, message: string) => {
    life?.check();
    inner[level](fields, message);
  };
  return {
    debug: at("debug"),
    info: at("info"),
    warn: at("warn"),
    error: at("error"),
    logsDebug: inner.isLevelEnabled("debug"),
    with(fields) {
      life?.check();
      return loggerOf(fields["log"] === AUDIT_LOG ? inner.child(fields, { level: "info" }) : inner.child(fields), life);
    },
  };
}

/** Converts errors and their causes to plain objects, and bigints to strings. */
function plainFields(fields: LogFields): { [name: string]: unknown } {
  const plain: { [name: string]: unknown } = {};
  for (const [name, value] of Object.entries(fields))
    plain[name] = isError(value) ? plainError(value, 3) : typeof value === "bigint" ? value.toString() : value;
  return plain;
}

function plainError(error: Error, depth: number): { [name: string]: unknown } {
  const { name, message, stack, cause, ...facts } = Object.assign({ cause: error.cause }, error, {
    name: error.name,
    message: error.message,
    stack: error.stack,
  });
  return {
    name,
    message,
    ...facts,
    stack,
    ...(cause === undefined
      ? {}
      : { cause: isError(cause) && depth > 0 ? plainError(cause, depth - 1) : String(cause) }),
  };
}
