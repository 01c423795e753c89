/** Closes a log, either cleanly or without saving if it is being removed or the disk is full. */
import { unlessExhausted } from "../../platform/world/full-disk.js";
import type { LogAppender } from "./append/log-appender.js";
import type { LogWriter } from "./append/log-writer.js";
import type { LogSaver } from "./files/log-saver.js";
import type { LogState } from "./log-state.js";

export class LogCloser {
  constructor(
    readonly state: LogState,
    readonly writer: LogWriter,
    readonly appender: LogAppender,
    readonly saver: LogSaver,
  ) {}

  /**
   * Closes the log cleanly. On a full disk, it syncs written batches and drops queued ones, which are unacknowledged.
   */
  async close(): Promise<void> {
    const { state } = this;
    if (state.closed) return;
    const isSaved = await unlessExhausted(async () => {
      await this.writer.settle();
      if (state.touched) await this.saver.saveAll();
    });
    if (!isSaved) return this.giveUp();
    this.saver.recordRecoveryPoint(state.end);
    this.stop();
  }

  /** Leaves the files as a crash would. */
  async giveUp(): Promise<void> {
    const { key, services, end, durableEnd } = this.state;
    services.world.logger.warn(
      { log: key, end, durableEnd },
      "log closed while the disk was full: log recovery will run at the next startup",
    );
    await this.abandon();
    this.stop();
  }

  /** Stops all writes. Resolves when running I/O has finished and `stop` may be called. */
  abandon(): Promise<void> {
    this.state.abandon();
    return this.writer.abandon();
  }

  stop(): void {
    this.appender.stop();
    this.state.close();
  }
}
