/** The ways in which a log ends: saved, moved away, or given up for want of room. */
import { ifRoom } from "../../platform/world/full-disk.js";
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

  /** Without room, what is written is synced, and what is not was never acknowledged. */
  async close(): Promise<void> {
    const { state } = this;
    if (state.closed) return;
    const isSaved = await ifRoom(async () => {
      await this.writer.settle();
      if (state.touched) await this.saver.saveAll();
    });
    if (!isSaved) return this.giveUp();
    state.services.checkpoints.recordRecoveryPoint(state.key, state.end);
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

  /** Nothing more is written. Resolves when `stop` may follow. */
  abandon(): Promise<void> {
    this.state.abandon();
    return this.writer.abandon();
  }

  stop(): void {
    this.appender.stop();
    this.state.close();
  }
}
