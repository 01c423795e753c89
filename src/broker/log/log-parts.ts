/** The components of an open log, which share one `LogState`. */
import { LogAppender } from "./append/log-appender.js";
import { LogWriter } from "./append/log-writer.js";
import type { CompactionParts } from "./compact/types.js";
import { LogStart } from "./delete/log-start.js";
import type { CheckpointedLog } from "./directory/checkpoints.js";
import type { DirectoryServices } from "./directory/directory-services.js";
import { DerivedFiles } from "./files/derived-files.js";
import { LogSaver } from "./files/log-saver.js";
import { LogCloser } from "./log-closer.js";
import { LogState } from "./log-state.js";
import { LogTaskQueue } from "./log-task-queue.js";
import { IndexVerifier } from "./read/index-verifier.js";
import type { RecoveredLog } from "./recover/recovered-log.js";
import type { LogSettings } from "./types.js";

export interface LogParts extends CompactionParts {
  readonly appender: LogAppender;
  readonly logStart: LogStart;
  readonly saver: LogSaver;
  readonly closer: LogCloser;
}

export function createLogParts(
  shared: DirectoryServices,
  log: CheckpointedLog & { readonly key: string },
  { settings, directory }: { readonly settings: LogSettings; readonly directory: string },
  recovered: RecoveredLog,
): LogParts {
  // A private copy, because a move to another log directory replaces its properties.
  const services = { ...shared };
  const state = new LogState(log.key, services, settings, recovered);
  const files = new DerivedFiles(services, directory, recovered.snapshots);
  const writer = new LogWriter(services, state, files, log);
  const taskQueue: LogTaskQueue = new LogTaskQueue(state, () => closer.giveUp());
  const appender = new LogAppender(services, state, files, writer, log);
  const logStart = new LogStart(services, state, files, writer, taskQueue, recovered.startMarker);
  const saver = new LogSaver(services, state, files);
  const closer = new LogCloser(state, writer, appender, saver);
  const checks = new IndexVerifier(state, taskQueue);
  const alone = taskQueue.whileOpen.bind(taskQueue);
  return { services, state, files, writer, taskQueue, appender, logStart, saver, closer, checks, alone };
}
